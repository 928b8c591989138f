// Package certificate gets the TLS certificate of one domain from an ACME certificate authority, and renews it.
//
// A [Manager] keeps its account key and the certificate in a directory, so a restart needs no authority. It renews
// when the authority advises it, or else after two thirds of the certificate's lifetime, and serves the old one until
// that succeeds.
//
// The authority verifies the domain on port 443 (TLS-ALPN-01) or on port 80 (HTTP-01). An attempt uses one of them, so
// it costs at most one failure, and the next attempt uses the other. Retry-After and the limit of failures also hold
// across restarts.
package certificate

import (
	"context"
	"crypto"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"catbird/internal/ctxwait"
)

const (
	requestTimeout = 30 * time.Second
	orderTimeout   = 5 * time.Minute

	minRetry = 2 * time.Second
	// minRetryAfterRefusal leaves some of the allowed failures for a restart after a repair.
	minRetryAfterRefusal = 5 * time.Minute
	// maxWait also bounds the wait for a renewal, because timers stop while a machine is suspended.
	maxWait = time.Hour
)

// Config configures a [Manager]. All fields are required.
type Config struct {
	Domain string
	// Directory is the URL of the authority's ACME directory.
	Directory string
	// Dir holds the keys. It is created if it does not exist.
	Dir    string
	Logger *slog.Logger
}

// Manager provides the certificate of a domain. It is safe for concurrent use.
type Manager struct {
	cfg        Config
	accountKey crypto.Signer
	challenges challenges
	current    atomic.Pointer[tls.Certificate]
	problem    atomic.Pointer[string]

	// Only Run uses these.
	attempts   attempts
	advice     acme.RenewalInfo // for the current certificate
	nextAdvice time.Time
}

// New loads the stored certificate, if there is one. It sends no request.
func New(cfg Config) (m *Manager, err error) {
	m = &Manager{cfg: cfg}
	if m.accountKey, err = m.loadAccountKey(); err != nil {
		return nil, err
	}
	m.current.Store(m.loadCertificate())
	m.attempts = m.loadAttempts()
	return m, nil
}

// TLSConfig returns the configuration of port 443. Handshakes fail until there is a certificate.
func (m *Manager) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", acmez.ACMETLS1Protocol},
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			cert := m.current.Load()
			if len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == acmez.ACMETLS1Protocol {
				cert = m.challenges.certificate.Load()
			}
			if cert == nil {
				return nil, errors.New("there is no certificate yet")
			}
			return cert, nil
		},
	}
}

// HTTPHandler returns the handler of port 80. It answers the authority, and redirects everything else to HTTPS.
func (m *Manager) HTTPHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		if c := m.challenges.http.Load(); c != nil && r.URL.Path == c.HTTP01ResourcePath() {
			fmt.Fprint(w, c.KeyAuthorization)
			return
		}
		target := *r.URL
		target.Scheme, target.Opaque, target.User, target.Host = "https", "", nil, m.cfg.Domain
		http.Redirect(w, r, target.String(), http.StatusPermanentRedirect)
	})
}

// Problem says why the last attempt to get or store a certificate has failed. It is empty after a success.
func (m *Manager) Problem() string {
	if p := m.problem.Load(); p != nil {
		return *p
	}
	return ""
}

// Expiry returns when the certificate expires. It reports false until there is one.
func (m *Manager) Expiry() (time.Time, bool) {
	cert := m.current.Load()
	if cert == nil {
		return time.Time{}, false
	}
	return cert.Leaf.NotAfter, true
}

// Run gets and renews the certificate until ctx is done. Both ports must already be served.
func (m *Manager) Run(ctx context.Context) {
	unsaved := false
	for retry := time.Duration(0); ; {
		m.refreshAdvice(ctx)
		var err error
		if !time.Now().Before(m.renewalTime()) {
			err = m.attempt(ctx, retry == 0)
			unsaved = unsaved || err == nil
		}
		if unsaved && err == nil {
			err = m.saveCertificate(m.current.Load())
			unsaved = err != nil
		}
		if ctx.Err() != nil {
			return
		}
		wait := max(min(time.Until(m.renewalTime()), time.Until(m.nextAdvice)), minRetry)
		if err == nil {
			retry = 0
			m.problem.Store(nil)
		} else {
			retry = m.report(err, retry)
			wait = retry
		}
		if !ctxwait.Sleep(ctx, min(wait, maxWait)) {
			return
		}
	}
}

// report logs a failure, and returns the time until the next attempt.
func (m *Manager) report(err error, previous time.Duration) (retry time.Duration) {
	retry = max(2*previous, minRetry)
	if isRefusal(err) {
		retry = max(retry, minRetryAfterRefusal)
	}
	retry = min(retry, maxWait)
	if wait := time.Until(m.attempts.NotBefore); wait > 0 {
		retry = max(retry, wait.Truncate(time.Second)+time.Second)
		err = fmt.Errorf("%w; the authority's limits allow no attempt before %s, even after a restart", err, m.attempts.NotBefore.UTC().Format(time.RFC3339))
	}
	problem := fmt.Sprintf("the certificate of %s: %v", m.cfg.Domain, err)
	m.problem.Store(&problem)
	log := m.cfg.Logger
	if expiry, ok := m.Expiry(); ok {
		log = log.With("expires", expiry)
	}
	log.Error("cannot update the certificate: trying again", "domain", m.cfg.Domain, "authority", m.cfg.Directory, "wait", retry, "error", err)
	return retry
}

func (m *Manager) newClient() (*acme.Client, *patientTransport) {
	transport := &patientTransport{Proxy: http.ProxyFromEnvironment}
	return &acme.Client{Directory: m.cfg.Directory, UserAgent: "catbird", HTTPClient: &http.Client{Transport: transport, Timeout: requestTimeout}}, transport
}

// attempt gets a certificate if the authority's limits allow an order, and records a failure.
func (m *Manager) attempt(ctx context.Context, first bool) error {
	if time.Now().Before(m.attempts.NotBefore) {
		return errors.New(m.attempts.Reason)
	}
	client, transport := m.newClient()
	defer transport.CloseIdleConnections()
	err := m.obtain(ctx, client, first)
	if err == nil || ctx.Err() != nil {
		return err
	}
	if isRefusal(err) && transport.retryAfter.IsZero() {
		err = fmt.Errorf("the certificate authority has refused; check that the domain leads to ports 80 and 443 of this node: %w", err)
	}
	m.attempts.failed(err, time.Now(), transport.retryAfter)
	m.saveAttempts()
	return err
}

// obtain orders a certificate with a new key, and starts to serve it. Only a first attempt names the certificate that
// it replaces, because the authority refuses that if another account has ordered it.
func (m *Manager) obtain(ctx context.Context, acmeClient *acme.Client, first bool) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	client := acmez.Client{Client: acmeClient, ChallengeSolvers: map[string]acmez.Solver{m.attempts.challenge(): &m.challenges}}
	// For a key that it already has, the authority returns the existing account.
	account, err := client.NewAccount(ctx, acme.Account{PrivateKey: m.accountKey, TermsOfServiceAgreed: true})
	if err != nil {
		return fmt.Errorf("contacting the certificate authority: %w", err)
	}
	key, keyPEM, err := newKey()
	if err != nil {
		return err
	}
	request, err := acmez.NewCSR(key, []string{m.cfg.Domain})
	if err != nil {
		return err
	}
	order, err := acmez.OrderParametersFromCSR(account, request)
	if err != nil {
		return err
	}
	if first && m.advice.HasWindow() {
		order.Replaces = m.current.Load().Leaf
	}
	chains, err := client.ObtainCertificate(ctx, order)
	if err != nil {
		m.attempts.UseHTTP = !m.attempts.UseHTTP
		return fmt.Errorf("ordering a certificate: %w", err)
	}
	if len(chains) == 0 {
		return errors.New("the certificate authority has sent no certificate")
	}
	cert, err := tls.X509KeyPair(chains[0].ChainPEM, keyPEM)
	if err != nil {
		return fmt.Errorf("reading the new certificate: %w", err)
	}
	m.current.Store(&cert)
	m.advice, m.nextAdvice = acme.RenewalInfo{}, time.Now().Add(firstAdviceDelay)
	m.cfg.Logger.Info("new certificate", "domain", m.cfg.Domain, "expires", cert.Leaf.NotAfter)
	if !time.Now().Before(m.renewalTime()) { // it would be replaced again and again
		return fmt.Errorf("the new certificate expires at %v: check the clock of this machine", cert.Leaf.NotAfter)
	}
	return nil
}
