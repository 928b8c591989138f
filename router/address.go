package router

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// origin identifies where a request comes from, for the limits per address. Each field is a result of networkOf.
type origin struct {
	client netip.Addr
	// gateway is the private address that named client in X-Forwarded-For, if that address is not known to be a proxy.
	// It is probably a proxy, but may be a client that forges the header. Requests through a gateway therefore never
	// count toward the limit of the same client address on another path. All requests through one gateway also share a
	// limit.
	gateway netip.Addr
}

// clientsPerGateway is the shared limit of a gateway, as a multiple of the limit of one client.
const clientsPerGateway = 10

// originOf returns the origin of a request. It follows X-Forwarded-For from its end, for as long as the address that
// wrote an entry is a proxy.
func (c *Config) originOf(hr *http.Request) (o origin) {
	address, _ := parseAddress(hr.RemoteAddr) // connections without an address share one limit
	// A request over TLS has passed no proxy of the operator, even if a port mapping gives it a private address.
	guess := len(c.TrustedProxies) == 0 && hr.TLS == nil
	certain := c.BehindProxy
	for entries := strings.Join(hr.Header["X-Forwarded-For"], ","); entries != ""; {
		comma := strings.LastIndexByte(entries, ',')
		forwarded, ok := parseAddress(strings.TrimSpace(entries[comma+1:]))
		named := inNetworks(address, c.TrustedProxies)
		if !ok || !named && (!guess || !isInternal(address)) {
			break
		}
		if !named && !certain && !o.gateway.IsValid() {
			o.gateway = networkOf(address)
		}
		address, certain, entries = forwarded, false, entries[:max(comma, 0)]
	}
	o.client = networkOf(address)
	return o
}

// parseAddress parses an IP address, which can have brackets and a port. An IPv4 address in IPv6 form becomes IPv4.
func parseAddress(text string) (a netip.Addr, ok bool) {
	if rest, bracketed := strings.CutPrefix(text, "["); bracketed {
		text, _, _ = strings.Cut(rest, "]")
	} else if strings.Count(text, ":") == 1 {
		text, _, _ = strings.Cut(text, ":")
	}
	a, err := netip.ParseAddr(text)
	if a = a.WithZone("").Unmap(); nat64.Contains(a) {
		b := a.As16()
		a = netip.AddrFrom4([4]byte(b[12:]))
	}
	return a, err == nil
}

var (
	// nat64 is where a translator in front of an IPv6 network puts all IPv4 clients (RFC 6052).
	nat64 = netip.MustParsePrefix("64:ff9b::/96")
	// podNetworks are not routed on the internet, and Kubernetes clusters use them besides the private networks.
	podNetworks = []netip.Prefix{
		netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("198.18.0.0/15"), netip.MustParsePrefix("240.0.0.0/4"),
	}
)

func isInternal(a netip.Addr) bool {
	return a.IsLoopback() || a.IsPrivate() || a.IsLinkLocalUnicast() || inNetworks(a, podNetworks)
}

func inNetworks(a netip.Addr, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(a) })
}

// networkOf returns an IPv4 address unchanged. For an IPv6 address, it returns the /64 network, because a client can
// choose any address in that network.
func networkOf(a netip.Addr) netip.Addr {
	if a.Is6() {
		return netip.PrefixFrom(a, 64).Masked().Addr()
	}
	return a
}
