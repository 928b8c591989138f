package certificate

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/test/smalldisk"
	"catbird/test/tier"
)

// make test STEP=host tests orders and renewals with a real authority, Pebble.

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

// logLines receives the errors of a manager.
type logLines chan string

func (l logLines) Write(p []byte) (int, error) {
	select {
	case l <- string(p):
	default:
	}
	return len(p), nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newManager(t *testing.T, cfg Config) (*Manager, logLines) {
	t.Helper()
	lines := make(logLines, 1)
	cfg.Logger = slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelError}))
	m, err := New(cfg)
	check(t, err)
	return m, lines
}

// storeCertificate stores a certificate that is due for renewal.
func storeCertificate(t *testing.T, cfg Config) {
	t.Helper()
	storeCertificateFor(t, cfg, -70*time.Hour, 20*time.Hour)
}

func storeCertificateFor(t *testing.T, cfg Config, from, to time.Duration) {
	t.Helper()
	m, _ := newManager(t, cfg)
	key, _, err := newKey()
	check(t, err)
	template := &x509.Certificate{DNSNames: []string{cfg.Domain}, NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(to)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(t, err)
	check(t, m.saveCertificate(&tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}))
}

func hasCertificate(m *Manager) bool {
	_, err := m.TLSConfig().GetCertificate(&tls.ClientHelloInfo{})
	return err == nil
}

func TestFailedRenewalIsReportedAndKeepsTheCertificate(t *testing.T) {
	for status, want := range map[int]string{
		http.StatusBadGateway:      `wait=2s error="contacting the certificate authority`,
		http.StatusTooManyRequests: `wait=5m0s error="the certificate authority has refused`,
	} {
		authority := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"status":%d,"detail":"not today"}`, status)
		}))
		t.Cleanup(authority.Close)
		cfg := Config{Domain: "chat.test", Directory: authority.URL, Dir: t.TempDir()}
		storeCertificate(t, cfg)
		m, lines := newManager(t, cfg)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		go func() {
			defer close(lines)
			m.Run(ctx)
		}()
		line := <-lines
		cancel()
		for range lines {
		}
		if !strings.Contains(line, want) || !strings.Contains(line, "expires=") || !strings.Contains(m.Problem(), "not today") || !hasCertificate(m) {
			t.Errorf("%d: got the line %q and the problem %q; certificate: %v", status, line, m.Problem(), hasCertificate(m))
		}
	}
}

func TestStoredFiles(t *testing.T) {
	cfg := Config{Domain: "chat.test", Directory: "http://127.0.0.1:1/staging", Dir: filepath.Join(t.TempDir(), "secrets")}
	storeCertificate(t, cfg)
	for _, other := range []Config{{Domain: "other.test", Directory: cfg.Directory, Dir: cfg.Dir}, {Domain: cfg.Domain, Directory: "http://127.0.0.1:1", Dir: cfg.Dir}} {
		if m, _ := newManager(t, other); hasCertificate(m) {
			t.Errorf("%+v uses the certificate of other settings", other)
		}
	}
	m, _ := newManager(t, cfg)
	if expiry, ok := m.Expiry(); !ok || time.Until(expiry).Round(time.Hour) != 20*time.Hour {
		t.Errorf("got the expiry %v, %v", expiry, ok)
	}
	files, err := filepath.Glob(cfg.Dir + "/*")
	if len(files) != 2 {
		t.Fatalf("got %v, %v", files, err)
	}
	for _, file := range files {
		if info, err := os.Stat(file); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: got %v, %v", file, info, err)
		}
		check(t, os.Truncate(file, 100))
	}
	if m, _ := newManager(t, cfg); hasCertificate(m) || m.accountKey == nil {
		t.Error("damaged files are not replaced")
	}
}

func TestStartWithAFullDisk(t *testing.T) {
	smalldisk.Run(t, 1<<20, func(t *testing.T, d smalldisk.Disk) {
		d.Fill(t)
		if m, _ := newManager(t, Config{Domain: "chat.test", Dir: filepath.Join(string(d), "secrets")}); m.accountKey == nil {
			t.Error("there is no account key")
		}
	})
}

func TestRedirectStaysOnTheDomain(t *testing.T) {
	m, _ := newManager(t, Config{Domain: "chat.test", Dir: t.TempDir()})
	for target, want := range map[string]string{"/a%2Fb?c=d": "/a%2Fb?c=d", "http://u@other.test/a": "/a", "//other.test": "//other.test"} {
		w := httptest.NewRecorder()
		m.HTTPHandler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, target, nil))
		if got := w.Header().Get("Location"); got != "https://chat.test"+want {
			t.Errorf("%s: got %s", target, got)
		}
	}
}
