package auth

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"
)

// maxDocumentSize is the maximum size of a DID document in bytes.
const maxDocumentSize = 128 << 10

var (
	errNotPublic = errors.New("the address is not public")
	errNotHTTPS  = errors.New("DID documents must be fetched over HTTPS")
	errTooLarge  = fmt.Errorf("the DID document has more than %d bytes", maxDocumentSize)
)

// reservedNetworks are the networks that are not public although netip.Addr classifies them as
// global: IANA's special-purpose registries and IPv6 networks that embed IPv4 addresses.
var reservedNetworks = prefixes(
	"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15",
	"198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4",
	"::/96", "64:ff9b::/96", "64:ff9b:1::/48", "100::/64", "2001::/23", "2001:db8::/32", "2002::/16",
	"3fff::/20", "5f00::/16", "fec0::/10",
)

func prefixes(texts ...string) []netip.Prefix {
	out := make([]netip.Prefix, len(texts))
	for i, s := range texts {
		out[i] = netip.MustParsePrefix(s)
	}
	return out
}

// IsPublicAddress reports whether a is an address of the public Internet. Private,
// loopback, link-local, shared (CGNAT), multicast, unspecified and reserved addresses are
// not, nor are IPv6 addresses that embed one of them.
func IsPublicAddress(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	if !a.IsValid() || !a.IsGlobalUnicast() || a.IsPrivate() {
		return false
	}
	for _, p := range reservedNetworks {
		if p.Contains(a) {
			return false
		}
	}
	return true
}

// requirePublicAddress is the Control function of a net.Dialer. It checks the address after
// name resolution, so a host name cannot change between the check and the connection.
func requirePublicAddress(_, address string, _ syscall.RawConn) error {
	ap, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("dial %q: %w", address, errNotPublic)
	}
	if !IsPublicAddress(ap.Addr()) {
		return fmt.Errorf("dial %s: %w", ap.Addr(), errNotPublic)
	}
	return nil
}

// publicTransport returns a transport with short timeouts that connects only to public
// addresses. It uses no proxy, because a proxy would connect to any address.
func publicTransport() *http.Transport {
	return newTransport(requirePublicAddress)
}

// newTransport returns a transport with short timeouts. If control is nil, it connects to any address.
func newTransport(control func(network, address string, c syscall.RawConn) error) *http.Transport {
	dialer := &net.Dialer{Timeout: 3 * time.Second, Control: control}
	return &http.Transport{
		DialContext:            dialer.DialContext,
		ForceAttemptHTTP2:      true,
		TLSHandshakeTimeout:    3 * time.Second,
		ResponseHeaderTimeout:  4 * time.Second,
		MaxResponseHeaderBytes: 32 << 10,
		MaxConnsPerHost:        8,
		MaxIdleConns:           32,
		MaxIdleConnsPerHost:    4,
		IdleConnTimeout:        30 * time.Second,
	}
}

// documentTransport fetches the documents of did:web: only over HTTPS, and up to maxDocumentSize. It replaces
// the status of permanent failures (redirects and all 4xx except 408 and 429) with 404, because
// identity.BaseDirectory treats all others as temporary.
type documentTransport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t documentTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" {
		return nil, errNotHTTPS
	}
	resp, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	status := resp.StatusCode
	if status >= 300 && status < 500 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests {
		resp.StatusCode = http.StatusNotFound
	}
	resp.Body = &limitedBody{ReadCloser: resp.Body, remaining: maxDocumentSize}
	return resp, nil
}

// limitedBody returns errTooLarge if the body has more than the remaining bytes.
type limitedBody struct {
	io.ReadCloser
	remaining int
}

// Read implements io.Reader.
func (b *limitedBody) Read(p []byte) (int, error) {
	if len(p) > b.remaining+1 {
		p = p[:b.remaining+1]
	}
	n, err := b.ReadCloser.Read(p)
	if b.remaining -= n; b.remaining < 0 {
		return 0, errTooLarge
	}
	return n, err
}
