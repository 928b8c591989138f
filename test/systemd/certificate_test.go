package systemd

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	// journal prints the log of the server since its last start.
	journal  = `journalctl --output=cat "_SYSTEMD_INVOCATION_ID=$(systemctl show --property=InvocationID --value catbird-server)"`
	failures = "journalctl -u pebble | grep 'set INVALID by completed challenge' | wc -l"
)

func setAddress(m *machine, address string) {
	m.t.Helper()
	m.run(fmt.Sprintf(`curl -fsS -d '{"ip":%q}' http://127.0.0.1:8055/set-default-ipv4`, address))
}

// restart restarts the server, and waits for a line in its log.
func restart(m *machine, line string) {
	m.t.Helper()
	m.run("systemctl reset-failed catbird-server; systemctl restart catbird-server")
	m.await(journal + " | grep '" + line + "'")
}

func TestDNSIsNotReady(t *testing.T) {
	m := boot(t, usualLifetime)
	setAddress(m, "")
	m.fails(install+direct, "has no address", untouched)
	setAddress(m, "192.0.2.99")
	m.fails(install+direct, `leads to 192\.0\.2\.99`, untouched)
	m.run(installedFiles, "^$")
	m.run(failures, "^0\n")

	m.fails("echo y | "+install+direct, "has refused", "needs your attention")
	m.run(failures, "^1\n")
	for _, want := range []string{"^2\n", "^3\n"} {
		restart(m, "has refused")
		m.run(failures, want)
	}
	setAddress(m, "192.0.2.10")
	m.run(install, running)

	// Without its certificate and with a wrong record, the node stops one failure before the limit of Let's Encrypt.
	setAddress(m, "192.0.2.99")
	m.run("rm /var/lib/catbird/secrets/certificate-*.pem")
	for range 3 {
		restart(m, "no attempt before")
		m.run(failures, "^4\n")
	}
}

// A cloud or a router translates the public address. Likewise, 127.0.0.2 leads to the machine, but no interface has it.
func TestAddressOfARouterIsAccepted(t *testing.T) {
	m := boot(t, usualLifetime)
	setAddress(m, "127.0.0.2")
	m.run(install+direct, running)
}

// limitedAuthority returns the directory of a proxy for Pebble, which has no limits of its own. The proxy refuses the
// first order for the given time, and counts the orders that arrive too early.
func limitedAuthority(t *testing.T, wait time.Duration, early *atomic.Int32) string {
	t.Helper()
	cert, err := tls.LoadX509KeyPair(tools+"/pebble/cert.pem", tools+"/pebble/key.pem")
	must(t, err)
	root, err := os.ReadFile(tools + "/pebble/pebble.minica.pem")
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(root)
	pebble := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: "localhost:14000"})
	pebble.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	var until atomic.Int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/order-plz") && until.CompareAndSwap(0, time.Now().Add(wait).UnixNano()) {
			w.Header().Set("Retry-After", fmt.Sprint(wait.Seconds()))
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprint(w, `{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many failed authorizations"}`)
			return
		}
		if time.Now().UnixNano() < until.Load() {
			early.Add(1)
		}
		pebble.ServeHTTP(w, r)
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL + "/dir"
}

func TestRetryAfterIsHonored(t *testing.T) {
	m := boot(t, usualLifetime)
	var early atomic.Int32
	m.fails(install+local+"ACME_CA="+limitedAuthority(t, 30*time.Second, &early), "too many failed authorizations.*no attempt before")
	restart(m, "no attempt before")
	m.await(serving)
	if n := early.Load(); n != 0 {
		t.Errorf("%d requests came before the time in Retry-After", n)
	}
}

func TestRenewalInformationIsHonored(t *testing.T) {
	m := boot(t, usualLifetime)
	m.run(install+direct, running)
	restart(m, "certificate renewal scheduled")
	m.fails(journal + " | grep 'new certificate'")

	m.run(`certificate=$(sed -n '/BEGIN CERT/,$s/$/\\n/p' /var/lib/catbird/secrets/certificate-*.pem | tr -d '\n')
		window='{\"suggestedWindow\":{\"start\":\"2020-01-01T00:00:00Z\",\"end\":\"2020-01-02T00:00:00Z\"}}'
		curl -fsS -d "{\"Certificate\":\"$certificate\",\"ARIResponse\":\"$window\"}" https://localhost:15000/set-renewal-info/`)
	restart(m, "new certificate")
	m.run("journalctl -u pebble | grep -i replace")
	m.run(serving)
}
