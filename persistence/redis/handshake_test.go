package redis

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestFailedHandshakeIsReported(t *testing.T) {
	t.Parallel()
	web, untrusted := httptest.NewServer(http.NotFoundHandler()), httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(web.Close)
	t.Cleanup(untrusted.Close)
	for name, url := range map[string]string{
		"TLS to a plain Redis":  "rediss://127.0.0.1:" + startServer(t),
		"another protocol":      "redis://" + web.Listener.Addr().String(),
		"no TLS to a TLS port":  "redis://" + untrusted.Listener.Addr().String(),
		"untrusted certificate": "rediss://" + untrusted.Listener.Addr().String(),
	} {
		t.Run(name, func(t *testing.T) {
			c := newClientWith(t, Config{URL: url, Label: label, CallTimeout: 100 * time.Millisecond})
			if err := c.Verify(timeout(t)); err != nil || c.Up() {
				t.Fatalf("got %v and Up() = %v, want a start without Redis", err, c.Up())
			}
			waitFor(t, "the handshake is reported", func() bool { return hasProblem(c, "does not respond as Redis") })
		})
	}
}

func TestTLSVerifiesTheHostOfTheAddress(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	cfg := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	cfg.RootCAs.AddCert(server.Certificate())
	for address, valid := range map[string]bool{"127.0.0.1:6379": true, "other.invalid:6379": false} {
		conn, err := new(net.Dialer).DialContext(timeout(t), "tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := startTLS(timeout(t), conn, address, cfg); (err == nil) != valid {
			t.Errorf("%s: got %v, want valid = %v", address, err, valid)
		}
		_ = conn.Close()
	}
}
