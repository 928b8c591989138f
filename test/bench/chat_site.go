package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	catbird "catbird/clients/go"
	"catbird/persistence/sqlite"
)

// siteDomain is the domain of a single node. It is never resolved.
const siteDomain = "catbird.test"

// credentials are a self-signed certificate for siteDomain and the loopback address, and its key.
type credentials struct {
	certificate tls.Certificate
	public, key []byte // in PEM
}

func newCredentials() (c credentials, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return c, err
	}
	template := &x509.Certificate{
		DNSNames: []string{siteDomain}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 1, 0),
	}
	public, publicErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, privateErr := x509.MarshalPKCS8PrivateKey(key)
	c.public, c.key = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: public}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})
	c.certificate, err = tls.X509KeyPair(c.public, c.key)
	return c, errors.Join(publicErr, privateErr, err)
}

// siteSettings returns the settings with which a single node serves HTTPS itself, and keeps its files on its disk. It
// stores the certificate as if the node had got it from authority, so that the node does not order a certificate.
func (c *credentials) siteSettings(dataDir, authority string) ([]string, error) {
	secrets, sum := filepath.Join(dataDir, sqlite.SecretsDir), sha256.Sum256([]byte(siteDomain+" "+authority))
	if err := os.MkdirAll(secrets, 0o700); err != nil {
		return nil, err
	}
	return []string{
		"SERVICE_DOMAIN=" + siteDomain, "ACME_CA=" + authority, "PUBLIC_HOST=127.0.0.1", "PUBLIC_HTTPS_PORT=0", "PUBLIC_HTTP_PORT=0",
		"REDIS_URL=", "DATA_DIR=" + dataDir,
	}, os.WriteFile(filepath.Join(secrets, fmt.Sprintf("certificate-%x.pem", sum[:8])), append(c.key, c.public...), 0o600)
}

// siteTransport returns a transport that reaches siteDomain at address.
func (c *credentials) siteTransport(address string) *http.Transport {
	t := catbird.NewTransport()
	t.Proxy, t.TLSClientConfig = nil, &tls.Config{RootCAs: x509.NewCertPool()}
	t.TLSClientConfig.RootCAs.AddCert(c.certificate.Leaf)
	t.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	return t
}
