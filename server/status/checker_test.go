package status

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/events/push"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/backups"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

const day = 24 * time.Hour

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// site is a node behind a proxy with HTTPS, and a Checker whose connections to 192.0.2.1 lead to that proxy.
type site struct {
	Checker
	certificate tls.Certificate
	// intercept may change a request, or respond to it and return true.
	intercept func(http.ResponseWriter, *http.Request) bool
}

func startNode(t *testing.T) *harness.Node {
	return harness.StartWithOptions(t, server.Options{
		Config: harness.Settings(harness.SQLite(t), func(c *config.Config) {
			c.Site.Domain, c.Site.ProxyPort, c.Attachments.MaxUploadBytes = "chat.test", 8082, 20<<20
		}),
		Logger: harness.Logger(t), App: os.DirFS("../../clients/web/public"),
		Listen: func(ctx context.Context, network, _ string) (net.Listener, error) {
			return new(net.ListenConfig).Listen(ctx, network, "127.0.0.1:0")
		},
	})
}

func newSite(t *testing.T, n *harness.Node, change func(*site)) *site {
	s := &site{intercept: func(http.ResponseWriter, *http.Request) bool { return false }}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.Server.PublicAddr()})
	forward.Transport = &http.Transport{DisableKeepAlives: true}
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.intercept(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	proxy.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	s.Checker = Checker{
		Node: func(context.Context) (*admin.Client, error) { return n.Admin(t), nil }, Timeout: harness.DefaultTimeout,
		LookupHost: func(context.Context, string) ([]string, error) { return []string{"192.0.2.1"}, nil },
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != "192.0.2.1:443" {
				return nil, syscall.ECONNREFUSED
			}
			return new(net.Dialer).DialContext(ctx, network, proxy.Listener.Addr().String())
		},
	}
	s.issue(t, "chat.test", 90*day, 60*day)
	change(s)
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{s.certificate}}
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	return s
}

func (s *site) issue(t *testing.T, name string, life, left time.Duration) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	check(t, err)
	end := time.Now().Add(left + time.Minute)
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: end.Add(-life), NotAfter: end}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	leaf, err := x509.ParseCertificate(der)
	check(t, err)
	s.certificate, s.Roots = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, x509.NewCertPool()
	s.Roots.AddCert(leaf)
}

func resolvesTo(addresses ...string) func(*site) {
	return func(s *site) {
		s.LookupHost = func(context.Context, string) ([]string, error) {
			if addresses == nil {
				return nil, &net.DNSError{IsNotFound: true}
			}
			return addresses, nil
		}
	}
}

// responds makes the proxy itself respond to the requests that match.
func responds(status int, body string, matches func(*http.Request) bool) func(*site) {
	return func(s *site) {
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if matches(r) {
				http.Error(w, body, status)
			}
			return matches(r)
		}
	}
}

// line returns a finding in the form of the tests' expectations.
func line(f Finding) string { return string(f.State) + " " + f.Check + ": " + f.Text + " " + f.Advice }

func TestPublicAddress(t *testing.T) {
	n, all := startNode(t), func(*http.Request) bool { return true }
	var uploaded atomic.Int64
	for want, change := range map[string]func(*site){
		"ok upload: An upload of 20 MiB arrives": func(s *site) {
			s.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
				uploaded.Add(r.ContentLength)
				return false
			}
		},
		"ok certificate: The certificate is valid for 4 hours":          func(s *site) { s.issue(t, "chat.test", 12*time.Hour, 4*time.Hour) },
		"problem DNS: chat.test has no address":                         resolvesTo(),
		"problem address: Port 443 of 192.0.2.2 does not":               resolvesTo("192.0.2.2"),
		"problem address: Port 443 of 2001:db8::1 does not":             resolvesTo("2001:db8::1", "192.0.2.1"),
		"problem certificate: The certificate expires in 13 days":       func(s *site) { s.issue(t, "chat.test", 90*day, 13*day) },
		"problem certificate: The certificate expired 2 days ago":       func(s *site) { s.issue(t, "chat.test", 90*day, -3*day) },
		"problem certificate: The certificate at 192.0.2.1:443 is not":  func(s *site) { s.issue(t, "other.test", 90*day, 60*day) },
		"problem certificate: There is no certificate that browsers":    func(s *site) { s.Roots = x509.NewCertPool() },
		"problem API: https://chat.test does not lead to Catbird":       responds(http.StatusBadGateway, "", all),
		"problem API: https://chat.test leads to another service":       responds(http.StatusOK, `{"did":"did:web:other.test"}`, all),
		"problem app: https://chat.test does not serve the chat app":    responds(http.StatusOK, "Welcome", func(r *http.Request) bool { return r.URL.RawQuery == "" && r.URL.Path != "/xrpc/_service" }),
		"problem upload: An upload of 20 MiB fails (status 413). Let y": responds(http.StatusRequestEntityTooLarge, "", func(r *http.Request) bool { return r.ContentLength > 20<<20 }),
		"problem WebSocket: A WebSocket cannot be opened (status 400)": func(s *site) {
			s.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
				r.Header.Del("Upgrade")
				return false
			}
		},
	} {
		report, found := newSite(t, n, change).Run(t.Context()), false
		for _, f := range report.Findings {
			matches := strings.HasPrefix(line(f), want)
			// The disk is that of the machine which runs the test.
			if found = found || matches; f.State == Problem && f.Check != "disk" && (!matches || f.Advice == "") {
				t.Errorf("want %q, got %q", want, line(f))
			}
		}
		if !found {
			t.Errorf("want %q, got %+v", want, report.Findings)
		}
	}
	if got := uploaded.Load(); got <= 20<<20 {
		t.Errorf("the upload has %d bytes, less than an encrypted file of the largest size", got)
	}
}

func TestWrongSecretInTheShell(t *testing.T) {
	n, dir := startNode(t), t.TempDir()
	for _, secret := range []string{config.NewSecret().Reveal(), "malformed"} {
		c := Checker{
			Timeout: harness.DefaultTimeout,
			Machine: &Machine{Settings: config.Config{Database: config.Database{DataDir: dir}, Backups: config.Backups{Dir: dir, Days: 7}}},
			Node: func(ctx context.Context) (*admin.Client, error) {
				cfg, err := config.AdminClient(secret, harness.DefaultTimeout)
				if err != nil {
					return nil, err
				}
				return admin.FirstReachable(ctx, cfg, []string{"https://" + n.InternalAddr()})
			},
		}
		// Nothing is known about backups and crashes.
		got := c.Run(t.Context()).Findings
		if len(got) != 2 || !strings.HasPrefix(line(got[0]), "problem server: This command cannot authenticate") || got[1].Check != "settings" {
			t.Errorf("got %+v", got)
		}
	}
}

func TestFindings(t *testing.T) {
	now, dir := time.Now(), t.TempDir()
	check(t, os.WriteFile(backups.Next(dir, now).Name, nil, 0o600))
	local, copied := &config.Backups{Dir: dir, Days: 7}, &config.Backups{Dir: dir, Days: 7, S3Bucket: "backups"}
	working, failing := push.ServiceHealth{Service: "a.test"}, push.ServiceHealth{Service: "b.test", Failures: 3, Error: "status 403"}
	widespread := push.ServiceHealth{Service: "c.test", Failures: 3, Widespread: true}
	badToken := checkPush([]push.ServiceHealth{working, {Service: "d.test", Failures: 3, Error: "status 403: BadJwtToken"}})
	if !strings.Contains(badToken.Advice, "WEB_PUSH_CONTACT") {
		t.Errorf("the advice after BadJwtToken is %q", badToken.Advice)
	}
	private := &Machine{Settings: config.Config{Moderation: config.Moderation{Private: new(config.Switch(true))}}}
	for want, got := range map[string]Finding{
		"ok backup: The last one is 25 hours old":                              checkBackups(copied, true, now.Add(25*time.Hour)),
		"note backup: The last one is 1 minute old":                            checkBackups(local, true, now),
		"problem backup: The last backup is 30 hours old":                      checkBackups(local, true, now.Add(30*time.Hour)),
		"problem backup: There is no nightly backup":                           checkBackups(&config.Backups{Dir: dir + "/new", Days: 7}, true, now),
		"note backup: Catbird does not back up Postgre":                        checkBackups(local, false, now.Add(30*day)),
		"note backup: Nightly backups are turned off":                          checkBackups(&config.Backups{Dir: dir}, true, now.Add(30*day)),
		"ok disk: 3.0 GiB of 20 GiB":                                           checkDisk(&admin.Disk{Size: 20 << 30, Free: 3 << 30})[0],
		"problem disk: Only 1.5 GiB of 20 GiB":                                 checkDisk(&admin.Disk{Size: 20 << 30, Free: 3 << 29})[0],
		"problem retention: Messages or files over 30":                         checkEvictions(now.Add(-25 * time.Hour))[0],
		"note retention: Messages or files over 30":                            checkEvictions(now.Add(-3 * day))[0],
		"problem cluster: Node b does not respond to a. It may have just died": checkMember(admin.Member{Name: "b"}, "a")[0],

		"ok push": checkPush([]push.ServiceHealth{{Failures: 2, Widespread: true}}),
		"note push: Notifications for one account":         checkPush([]push.ServiceHealth{working, failing}),
		"problem push: The last 3 notifications through b": checkPush([]push.ServiceHealth{failing}),
		"problem push: The last 3 notifications through c": checkPush([]push.ServiceHealth{working, failing, widespread}),
		"problem push: The last 3 notifications through d": badToken,
		"ok access: The service is private, for 1 account": checkAccess(true, 1, nil),
		"note access: The service is private, and nobody":  checkAccess(true, 0, private),
		"note access: The service is public: every":        checkAccess(false, 0, nil),
		"note access: The service is public, although":     checkAccess(false, 5, nil),
		"problem access: The settings make the service":    checkAccess(false, 5, private),
		"problem health: The database does not respond":    checkHealth(admin.Checks{Database: "unhealthy"})[0],
		"note health: The database works, but there is no": checkHealth(admin.Checks{Files: "not configured"})[0],
		"problem health: The server reports: b: fix it.":   checkHealth(admin.Checks{Problems: "a\nb: fix it"})[1],
	} {
		if !strings.HasPrefix(line(got), want) {
			t.Errorf("got %q, want %q", line(got), want)
		}
	}
}
