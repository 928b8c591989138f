package certificate

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const accountFile = "acme-account.pem"

// certificateFile differs by domain and authority, so that a certificate of a staging authority is not kept in use.
func (m *Manager) certificateFile() string {
	sum := sha256.Sum256([]byte(m.cfg.Domain + " " + m.cfg.Directory))
	return fmt.Sprintf("certificate-%x.pem", sum[:8])
}

// loadAccountKey creates a key if none is usable. An account holds nothing that a new one lacks.
func (m *Manager) loadAccountKey() (crypto.Signer, error) {
	path := filepath.Join(m.cfg.Dir, accountFile)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		stored, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := stored.(*ecdsa.PrivateKey); ok {
			return key, nil
		}
	}
	if err == nil {
		m.cfg.Logger.Warn("the ACME account key is damaged: creating another", "file", path)
	}
	key, text, err := newKey()
	if err != nil {
		return nil, err
	}
	if err := m.write(accountFile, text); errors.Is(err, syscall.ENOSPC) { // a node must start with a full disk
		m.cfg.Logger.Warn("cannot store the ACME account key: using it until the node stops", "error", err)
	} else if err != nil {
		return nil, err
	}
	return key, nil
}

// loadCertificate returns nil if no usable certificate is stored.
func (m *Manager) loadCertificate() *tls.Certificate {
	path := filepath.Join(m.cfg.Dir, m.certificateFile())
	cert, err := tls.LoadX509KeyPair(path, path)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			m.cfg.Logger.Warn("cannot read the certificate: getting another", "file", path, "error", err)
		}
		return nil
	}
	m.cfg.Logger.Info("certificate loaded", "domain", m.cfg.Domain, "expires", cert.Leaf.NotAfter)
	return &cert
}

// saveCertificate writes the key and the chain to one file, so that they always match.
func (m *Manager) saveCertificate(cert *tls.Certificate) error {
	text, err := encodeKey(cert.PrivateKey)
	if err != nil {
		return err
	}
	for _, der := range cert.Certificate {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if err := m.write(m.certificateFile(), text); err != nil {
		return fmt.Errorf("storing the new certificate, which is in use: %w", err)
	}
	return nil
}

// write replaces a file atomically. Backups skip the temporary one, whose name starts with a dot.
func (m *Manager) write(name string, text []byte) error {
	if err := os.MkdirAll(m.cfg.Dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(m.cfg.Dir, "."+name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), filepath.Join(m.cfg.Dir, name))
}

func newKey() (key crypto.Signer, text []byte, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, nil, err
	}
	text, err = encodeKey(key)
	return key, text, err
}

func encodeKey(key crypto.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), err
}
