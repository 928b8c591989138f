package webpush

import (
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"
)

var errNotPublic = errors.New("must be a public address")

// Guard decides where requests may go.
type Guard struct {
	// IsPublic reports whether an address belongs to the Internet.
	IsPublic func(netip.Addr) bool
	// AllowedHosts are the hosts that may have private addresses and use plain HTTP. An entry is a host, or host:port
	// to allow only one port.
	AllowedHosts []string
}

func (g Guard) allows(u *url.URL) bool {
	return slices.ContainsFunc(g.AllowedHosts, func(host string) bool {
		return strings.EqualFold(strings.Trim(host, "[]"), u.Hostname()) || strings.EqualFold(host, net.JoinHostPort(u.Hostname(), portOf(u)))
	})
}

// parse parses the URL of an endpoint, and refuses it if its scheme or its IP address is not allowed. If the URL has a
// host name, checkAddress checks the name's addresses when the connection is opened.
func (g Guard) parse(endpoint string) (*url.URL, error) {
	u, err := parseURL(endpoint)
	if err != nil || g.allows(u) {
		return u, err
	}
	if u.Scheme != "https" {
		return nil, errors.New("must begin with https://")
	}
	if address, err := netip.ParseAddr(u.Hostname()); err == nil && !g.IsPublic(address) {
		return nil, errNotPublic
	}
	return u, nil
}

// checkAddress refuses an address that is not public. It is the Control function of a net.Dialer, so it checks the very
// address that is dialed, and a host name cannot resolve to another one after the check.
func (g Guard) checkAddress(_, address string, _ syscall.RawConn) error {
	if to, err := netip.ParseAddrPort(address); err != nil || !g.IsPublic(to.Addr()) {
		return errNotPublic
	}
	return nil
}

// parseURL accepts absolute http and https URLs in printable ASCII. Its errors do not contain the URL.
func parseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil, strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, errors.New("is not a URL")
	case u.Scheme != "https" && u.Scheme != "http", u.Hostname() == "":
		return nil, errors.New("must begin with https:// and a host")
	case u.User != nil:
		return nil, errors.New("must not have a user or a password")
	}
	return u, nil
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

func portOf(u *url.URL) string {
	if port := u.Port(); port != "" {
		return port
	}
	return defaultPorts[u.Scheme]
}

// originOf serializes an origin as in RFC 6454, which is what push services compare a token's audience with.
func originOf(u *url.URL) string {
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), ":"+defaultPorts[u.Scheme])
}
