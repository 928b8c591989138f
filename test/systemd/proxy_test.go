package systemd

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"testing"
	"time"
)

const (
	behindProxy  = local + withTokens + "BEHIND_PROXY_PORT=8082 PUBLIC_HOST=127.0.0.1 "
	proxyWarning = "journalctl -u catbird-server | grep 'a proxy does not pass WebSockets on'"
)

// placeCertificate puts a certificate that the machine trusts where certbot would.
func placeCertificate(m *machine) {
	m.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(m.t, err)
	template := &x509.Certificate{DNSNames: []string{"chat.example.org"}, NotBefore: time.Now(), NotAfter: time.Now().Add(usualLifetime)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(m.t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(m.t, err)
	_, err = m.try(fmt.Sprintf(`mkdir -p /etc/letsencrypt/live/chat.example.org; cd /etc/letsencrypt/live/chat.example.org
		echo '%s' | tee fullchain.pem >>/etc/ssl/certs/ca-certificates.crt; echo '%s' >privkey.pem`,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})))
	must(m.t, err)
}

func TestBehindNginx(t *testing.T) {
	m := boot(t, usualLifetime)
	placeCertificate(m)
	const config = " /etc/nginx/conf.d/catbird.conf; systemctl restart nginx"
	m.run("cp /opt/release/deploy/proxy/nginx.conf" + config)
	m.run(install+behindProxy, running)
	m.run(smoke)
	m.run("curl -fsS http://192.0.2.10", "Welcome to nginx")
	m.fails(proxyWarning)

	// Only proxy_pass is left.
	m.run("sed -Ei '/proxy_(set|http|request|buffering)|client_max/d'" + config)
	m.fails("catbirdctl status", "PROBLEM +WebSocket", "PROBLEM +upload.*client_max_body_size")
	m.fails(smoke)
	m.run(proxyWarning, `"proxy":"127\.0\.0\.1:`)
}

func TestBehindCaddy(t *testing.T) {
	m := boot(t, usualLifetime)
	// Half of Pebble's Retry-After headers are dates, and Debian's Caddy fails on those.
	m.run(`sed -i 's/"retryAfter": {[^}]*}, //' /etc/pebble.json; systemctl restart pebble`)
	m.run(`printf '{\n acme_ca https://localhost:14000/dir\n cert_issuer acme https://localhost:14000/dir\n}\n' |
		cat - /opt/release/deploy/proxy/Caddyfile >/etc/caddy/Caddyfile; systemctl start caddy`)
	m.await("curl https://chat.example.org")
	m.run(install+behindProxy, running)
	m.run(smoke)
	m.fails(proxyWarning)
}
