package router

import (
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/router/auth"
)

// limitKey returns the name under which a request counts toward the limits of its account. Each device's key has
// limits of its own, and so have removals, so that a stolen device cannot keep its owner from removing it.
func limitKey(caller auth.Caller, e *endpoint) string {
	account := conversation.Account(caller.DID)
	switch {
	case caller.Device != "":
		return account + "#" + caller.Device
	case e.name == "removeDevice":
		return account + " removals"
	}
	return account
}

// limitAccount counts the request toward the account's rate limit and reports the
// remaining quota in the RateLimit headers.
func (rt *Router) limitAccount(r *request, account string) error {
	if rt.accountLimiter == nil {
		return nil
	}
	quota := rt.accountLimiter.TakeN(account, max(1, r.endpoint.cost))
	h := r.writer.Header()
	values := []string{strconv.Itoa(quota.Limit), strconv.Itoa(quota.Remaining), seconds(quota.Reset)} // h.Set would allocate twice for each
	h["Ratelimit-Limit"], h["Ratelimit-Remaining"], h["Ratelimit-Reset"] = values[0:1:1], values[1:2:2], values[2:]
	if quota.OK {
		return nil
	}
	return rateLimitError(quota)
}

// limitAddress counts a request without a valid token toward the rate limit of its
// address. It returns err, or RateLimitExceeded if the limit is reached.
func (rt *Router) limitAddress(r *request, err error) error {
	key, limited := rt.addressKey(r.http)
	if !limited {
		return err
	}
	if quota := rt.addressLimiter.Take(key); !quota.OK {
		return rateLimitError(quota)
	}
	return err
}

func rateLimitError(quota auth.Quota) error {
	e := conversation.NewError(conversation.RateLimitExceeded, "too many requests; try again in %s s", seconds(quota.Retry))
	e.RetryAfter = max(quota.Retry, time.Nanosecond) // 0 would leave the header out
	return e
}

// addressKey returns the rate limit key for requests without a valid token: the client's IPv4
// address, or the /64 network of its IPv6 address, because a customer gets at least a /64. Loopback
// and private addresses are not limited, because proxies and internal services share them.
func (rt *Router) addressKey(hr *http.Request) (key [16]byte, limited bool) {
	if rt.addressLimiter == nil {
		return key, false
	}
	a := clientAddress(hr, rt.config.TrustedProxies)
	if !a.IsValid() || a.IsLoopback() || a.IsPrivate() || a.IsLinkLocalUnicast() {
		return key, false
	}
	key = a.As16()
	if a.Is6() {
		clear(key[8:])
	}
	return key, true
}

// clientAddress returns the address of the client that sent hr. Behind trusted proxies
// this is the last address in X-Forwarded-For that is not a trusted proxy: clients can
// forge the addresses before it.
func clientAddress(hr *http.Request, trustedProxies []netip.Prefix) netip.Addr {
	trusted := func(a netip.Addr) bool {
		return slices.ContainsFunc(trustedProxies, func(n netip.Prefix) bool { return n.Contains(a) })
	}
	peer, err := netip.ParseAddrPort(hr.RemoteAddr)
	if err != nil {
		return netip.Addr{} // not a TCP connection
	}
	address := peer.Addr().Unmap()
	for _, header := range slices.Backward(hr.Header["X-Forwarded-For"]) {
		for more := true; more && trusted(address); {
			comma := strings.LastIndexByte(header, ',')
			forwarded, err := netip.ParseAddr(strings.TrimSpace(header[comma+1:]))
			if err != nil {
				return address
			}
			address = forwarded.Unmap()
			header, more = header[:max(comma, 0)], comma >= 0
		}
	}
	return address
}
