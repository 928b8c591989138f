package transport

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"time"
)

// serverName is the DNS name in the certificates of all nodes. The node's own
// name is the certificate's common name, because it need not be a DNS name.
const serverName = "node.catbird.internal"

// Credentials authenticate one node or operator to the nodes of its cluster.
//
// The key of the certificate authority is derived from the cluster's secret, so every node and
// operator that has the secret issues its own certificate, and accepts those of the others. The
// certificates do not expire, because a wrong clock must not stop a cluster.
type Credentials struct {
	certificate tls.Certificate
	authorities *x509.CertPool
}

// NodeCredentials returns the credentials of the node with that name. The first
// secret issues the certificate; certificates issued by any of them are
// accepted. Without a secret, every client can authenticate: use that only on a
// loopback address.
func NodeCredentials(secrets [][]byte, name string) (*Credentials, error) {
	return newCredentials(secrets, &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{serverName},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
}

// OperatorCredentials returns the credentials of an operator. They give access to the
// admin API, but clients do not accept them as those of a node. The secrets are as in
// [NodeCredentials].
func OperatorCredentials(secrets [][]byte) (*Credentials, error) {
	return newCredentials(secrets, &x509.Certificate{
		Subject: pkix.Name{CommonName: "operator"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
}

func newCredentials(secrets [][]byte, template *x509.Certificate) (*Credentials, error) {
	if len(secrets) == 0 {
		secrets = [][]byte{nil}
	}
	c := &Credentials{authorities: x509.NewCertPool()}
	for i, secret := range secrets {
		authority, key, err := newAuthority(secret)
		if err != nil {
			return nil, err
		}
		c.authorities.AddCert(authority)
		if i > 0 {
			continue
		}
		public, private, err := ed25519.GenerateKey(rand.Reader)
		if err != nil {
			return nil, fmt.Errorf("generating the key of a certificate: %w", err)
		}
		template.KeyUsage = x509.KeyUsageDigitalSignature
		certificate, err := issue(template, authority, public, key)
		if err != nil {
			return nil, err
		}
		c.certificate = tls.Certificate{Certificate: [][]byte{certificate.Raw}, PrivateKey: private, Leaf: certificate}
	}
	return c, nil
}

// newAuthority returns the certificate authority of a secret.
func newAuthority(secret []byte) (*x509.Certificate, crypto.Signer, error) {
	seed, err := hkdf.Key(sha256.New, secret, nil, "catbird certificate authority", ed25519.SeedSize)
	if err != nil {
		return nil, nil, fmt.Errorf("deriving the key of the certificate authority: %w", err)
	}
	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "catbird cluster"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	authority, err := issue(template, template, key.Public(), key)
	return authority, key, err
}

func issue(template, parent *x509.Certificate, public crypto.PublicKey, authority crypto.Signer) (*x509.Certificate, error) {
	template.NotBefore = time.Unix(0, 0)
	template.NotAfter = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // "no expiration date", RFC 5280 section 4.1.2.5
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, authority)
	if err != nil {
		return nil, fmt.Errorf("issuing a certificate: %w", err)
	}
	return x509.ParseCertificate(der)
}

// ServerConfig returns the TLS configuration of the internal port. It accepts only
// nodes and operators of the cluster.
func (c *Credentials) ServerConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{c.certificate},
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: c.authorities, SessionTicketsDisabled: true,
	}
}

// Handshake starts TLS on a connection to the internal port of a node. It fails, and
// closes conn, if the server is not the named node. With node "" it accepts every node
// of the cluster. protocol is the ALPN protocol.
func (c *Credentials) Handshake(ctx context.Context, conn net.Conn, node, protocol string) (*tls.Conn, error) {
	t := tls.Client(conn, &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{c.certificate},
		RootCAs: c.authorities, ServerName: serverName, NextProtos: []string{protocol},
	})
	err := t.HandshakeContext(ctx)
	if err == nil {
		// Checked here rather than in the handshake, which would report a foreign
		// certificate to the other side.
		if name := t.ConnectionState().PeerCertificates[0].Subject.CommonName; node != "" && name != node {
			err = fmt.Errorf("reached node %q instead of %q", name, node)
		}
	}
	if err != nil {
		_ = conn.Close() // the error of the handshake is the cause
		return nil, err
	}
	return t, nil
}
