package router

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
)

// requestFrom returns a request without a token. Semicolons separate the lines of its X-Forwarded-For.
func requestFrom(peer, forwarded string) *http.Request {
	r := newRequest("GET", epochPath, "")
	r.RemoteAddr = peer
	if forwarded != "" {
		r.Header["X-Forwarded-For"] = strings.Split(forwarded, ";")
	}
	return r
}

func TestOriginOfRequests(t *testing.T) {
	t.Parallel()
	plain, proxied := &Config{}, &Config{BehindProxy: true}
	named := &Config{BehindProxy: true, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8::1/128")}}
	for _, tt := range []struct {
		name                  string
		config                *Config
		peer, forwarded, want string
	}{
		{"no proxy", plain, "203.0.113.1:80", "", "203.0.113.1"},
		{"a forged header", proxied, "203.0.113.1:80", "198.51.100.1", "203.0.113.1"},
		{"a private client", plain, "192.168.0.7:80", "", "192.168.0.7"},
		{"IPv6", plain, "[2001:db8:1:2:3::4]:80", "", "2001:db8:1:2::"},
		{"a zone", proxied, "[fe80::1%eth0]:80", "198.51.100.1", "198.51.100.1"},
		{"NAT64", plain, "[64:ff9b::c633:6401]:80", "", "198.51.100.1"},
		{"no address", proxied, "@", "198.51.100.1", "invalid IP"},
		{"one entry", proxied, "127.0.0.1:80", "198.51.100.1", "198.51.100.1"},
		{"a private client of a proxy", proxied, "[::1]:80", "192.168.0.7", "192.168.0.7"},
		{"an appended entry", proxied, "172.18.0.1:80", "192.0.2.1, 198.51.100.1", "198.51.100.1"},
		{"an appended line", proxied, "10.0.0.1:80", "192.0.2.1, 192.0.2.2;198.51.100.1", "198.51.100.1"},
		{"a port", proxied, "10.0.0.1:80", "198.51.100.1:50123", "198.51.100.1"},
		{"brackets", proxied, "10.0.0.1:80", "[2001:db8:1:2::9]", "2001:db8:1:2::"},
		{"brackets and a port", proxied, "10.0.0.1:80", "[2001:db8:1:2::9]:50123", "2001:db8:1:2::"},
		{"mapped addresses", proxied, "[::ffff:10.0.0.1]:80", "::ffff:198.51.100.1", "198.51.100.1"},
		{"a pod network", proxied, "100.96.3.4:80", "198.51.100.1", "198.51.100.1"},
		{"an unknown entry", proxied, "10.0.0.1:80", "198.51.100.1, unknown", "10.0.0.1"},
		{"an empty entry", proxied, "10.0.0.1:80", "198.51.100.1,", "10.0.0.1"},
		{"a load balancer of the client port", plain, "10.0.0.1:80", "192.0.2.1, 198.51.100.1", "198.51.100.1 through 10.0.0.1"},
		{"a second proxy", proxied, "100.64.0.1:80", "198.51.100.1, 10.0.0.3 ,10.0.0.2", "198.51.100.1 through 10.0.0.2"},
		{"named proxies", named, "10.0.0.1:80", "192.0.2.1;198.51.100.1, 10.9.9.9;2001:db8::1", "198.51.100.1"},
		{"only named proxies", named, "10.0.0.1:80", "10.0.0.3,10.0.0.2", "10.0.0.3"},
		{"a private client of a named proxy", named, "10.0.0.1:80", "192.0.2.1, 192.168.0.7", "192.168.0.7"},
		{"a proxy that is not named", named, "127.0.0.1:80", "198.51.100.1", "127.0.0.1"},
	} {
		o := tt.config.originOf(requestFrom(tt.peer, tt.forwarded))
		got := o.client.String()
		if o.gateway.IsValid() {
			got += " through " + o.gateway.String()
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// Docker's relay passes on the client's own TLS connection, with any header in it.
func TestPortMappingIsLimitedAndNamesNobody(t *testing.T) {
	t.Parallel()
	e := newLimitedEnv(t)
	for i, want := range []conversation.Code{conversation.AuthenticationRequired, conversation.RateLimitExceeded} {
		r := requestFrom("172.18.0.1:1", fmt.Sprint("198.51.100.", i))
		r.TLS = &tls.ConnectionState{}
		e.serve(r).want(t, want)
	}
}

// newLimitedEnv allows each address one request.
func newLimitedEnv(t *testing.T) *env {
	return newBareEnv(t, func(c *Config) {
		c.RateLimit, c.RateBurst, c.Clock = 1, 1, func() time.Time { return time.Unix(1e9, 0) }
	})
}

func TestEveryAddressHasALimit(t *testing.T) {
	t.Parallel()
	e := newLimitedEnv(t)
	for _, peer := range []string{"127.0.0.1:1", "10.0.0.1:1", "100.64.0.1:1", "169.254.0.1:1", "[fd00::1]:1", "[::1]:1", "@"} {
		e.serve(requestFrom(peer, "")).want(t, conversation.AuthenticationRequired)
		e.serve(requestFrom(peer, "")).want(t, conversation.RateLimitExceeded)
	}
}

func TestClientsOfAGateway(t *testing.T) {
	t.Parallel()
	e := newLimitedEnv(t)
	const gateway = "10.0.0.1:1"
	for i := range clientsPerGateway {
		client := fmt.Sprint("198.51.100.", i)
		e.serve(requestFrom(gateway, client)).want(t, conversation.AuthenticationRequired)
		for range 2 * clientsPerGateway { // refused requests must not use up the gateway's shared limit
			e.serve(requestFrom(gateway, client)).want(t, conversation.RateLimitExceeded)
		}
	}
	// If the gateway is really a client that invents addresses, it reaches the gateway's limit. It does not use up the
	// limits of the addresses that it has named.
	e.serve(requestFrom(gateway, "198.51.100.200")).want(t, conversation.RateLimitExceeded)
	e.serve(requestFrom("198.51.100.0:1", "")).want(t, conversation.AuthenticationRequired)
	e.serve(requestFrom("10.0.0.2:1", "198.51.100.0")).want(t, conversation.AuthenticationRequired)
}
