package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/bluesky-social/indigo/atproto/syntax"
	"golang.org/x/net/idna"
)

// Site configures the public port, which serves the chat app and the client API under one domain.
type Site struct {
	Domain    string `name:"service-domain" env:"SERVICE_DOMAIN" help:"Domain of the service, such as chat.example.org. It opens the public port, with the chat app and the client API. Needs ACME_CA or BEHIND_PROXY_PORT."`
	CA        string `name:"acme-ca" env:"ACME_CA" help:"Certificate authority for SERVICE_DOMAIN: letsencrypt, or the https URL of an ACME directory. By setting it, you accept its terms of service."`
	ProxyPort int    `name:"behind-proxy-port" env:"BEHIND_PROXY_PORT" default:"0" help:"If your own proxy provides HTTPS: the port to which it forwards all requests for SERVICE_DOMAIN, in plain HTTP. The node then gets no certificate. 0 means no proxy."`
	Host      string `name:"public-host" env:"PUBLIC_HOST" help:"Address of the public ports. If empty, all addresses."`
	HTTPSPort int    `name:"public-https-port" env:"PUBLIC_HTTPS_PORT" default:"443" help:"Port to which connections to port 443 of SERVICE_DOMAIN arrive."`
	HTTPPort  int    `name:"public-http-port" env:"PUBLIC_HTTP_PORT" default:"80" help:"Port to which connections to port 80 of SERVICE_DOMAIN arrive. It redirects to HTTPS."`

	HandleResolver string `name:"app-handle-resolver" env:"APP_HANDLE_RESOLVER" help:"URL of a PDS or another service at which the chat app and catbirdctl resolve handles. If empty, the node resolves them."`
	SignUp         string `name:"app-sign-up-url" env:"APP_SIGN_UP_URL" help:"URL of the PDS at which visitors of the chat app can create an account, or off. If empty, https://bsky.social, which a private service offers only to the visitors of an invitation link."`
}

const (
	letsEncrypt      = "letsencrypt"
	defaultSignUpURL = "https://bsky.social"
)

// SignUpURL returns where visitors of the chat app can create an account, or "".
func (c *Config) SignUpURL() string {
	switch given := strings.TrimSpace(c.Site.SignUp); {
	case strings.EqualFold(given, "off"):
		return ""
	case given != "":
		return given
	}
	return defaultSignUpURL
}

// SignUpNeedsLink reports whether the chat app lets visitors create an account only on the page of an invitation link.
// A private service would refuse a new account that has no invitation.
func (c *Config) SignUpNeedsLink() bool {
	return c.Moderation.IsPrivate() && strings.TrimSpace(c.Site.SignUp) == ""
}

// isAppURL reports whether the chat app can send requests to text, which may be empty.
func (c *Config) isAppURL(text string) bool {
	return text == "" || isBaseURL(text) && (strings.HasPrefix(text, "https:") || bool(c.Auth.AllowPrivatePDS))
}

// Origin returns the origin of the chat app.
func (s Site) Origin() string { return "https://" + s.Domain }

// Directory returns the URL of the ACME directory, or "" if the node gets no certificate.
func (s Site) Directory() string {
	switch {
	case s.Domain == "" || s.ProxyPort != 0:
		return ""
	case strings.EqualFold(s.CA, letsEncrypt):
		return "https://acme-v02.api.letsencrypt.org/directory"
	}
	return s.CA
}

// ParseDomain returns the lowercase ASCII form of a domain, which may have been copied from an address bar.
func ParseDomain(text string) (string, error) {
	name := strings.TrimSpace(text)
	if scheme, rest, found := strings.Cut(name, "://"); found && (strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "http")) {
		name = rest
	}
	name, err := idna.Lookup.ToASCII(strings.TrimSuffix(strings.TrimRight(name, "/"), ":443"))
	name = strings.TrimSuffix(name, ".")
	if _, invalid := syntax.ParseHandle(name); err != nil || invalid != nil { // a handle has the syntax of a domain
		return "", fmt.Errorf("SERVICE_DOMAIN: %.100q is not a domain such as chat.example.org, without a port or a path", text)
	}
	return name, nil
}

// ServiceDIDOf returns did, or the did:web of domain if did is empty. domain may be empty too.
func ServiceDIDOf(did, domain string) (string, error) {
	if did != "" || domain == "" {
		return did, nil
	}
	name, err := ParseDomain(domain)
	return "did:web:" + name, err
}

// completeSite derives the settings that are not set from SERVICE_DOMAIN.
func (c *Config) completeSite() (err error) {
	s := &c.Site
	if s.Domain == "" {
		return nil
	}
	if s.Domain, err = ParseDomain(s.Domain); err != nil {
		return err
	}
	if c.Auth.ServiceDID, err = ServiceDIDOf(c.Auth.ServiceDID, s.Domain); err != nil {
		return err
	}
	s.CA = strings.TrimSpace(s.CA)
	if !strings.HasPrefix(c.Auth.ServiceDID, "did:web:") {
		c.Server.PublicURL = cmp.Or(c.Server.PublicURL, s.Origin())
	}
	if c.Server.Host == "" { // SERVER_PORT serves the metrics, so it stays on loopback
		c.Server.Host = "127.0.0.1"
		if c.Clustered() {
			c.Server.InternalHost = cmp.Or(c.Server.InternalHost, allAddresses)
		}
	}
	return nil
}

func (c *Config) validateSite() error {
	s := c.Site
	switch directory := s.Directory(); {
	case !c.isAppURL(c.SignUpURL()):
		return errors.New("APP_SIGN_UP_URL: must be off, or an https URL without credentials or a query")
	case !c.isAppURL(s.HandleResolver):
		return errors.New("APP_HANDLE_RESOLVER: must be an https URL without credentials or a query")
	case s.Domain == "" && s.ProxyPort != 0:
		return errors.New("SERVICE_DOMAIN: is required with BEHIND_PROXY_PORT")
	case s.Domain == "":
		return nil
	case s.ProxyPort == 0 && directory == "":
		return errors.New("ACME_CA: set it to letsencrypt, which accepts the terms of Let's Encrypt, or set BEHIND_PROXY_PORT if your own proxy provides HTTPS")
	case directory != "" && (!isBaseURL(directory) || !strings.HasPrefix(directory, "https:")):
		return errors.New("ACME_CA: must be letsencrypt, or the https URL of an ACME directory")
	case directory != "" && c.Clustered():
		return errors.New("BEHIND_PROXY_PORT: is required with SERVICE_DOMAIN in a cluster, whose load balancer must provide HTTPS")
	case s.ProxyPort != 0 && s.ProxyPort == c.Server.Port:
		return fmt.Errorf("BEHIND_PROXY_PORT: %d is also SERVER_PORT, which has the metrics; use another one, such as 8082", s.ProxyPort)
	}
	return cmp.Or(
		c.checkBucketOrigin(),
		checkPort("BEHIND_PROXY_PORT", s.ProxyPort),
		checkPort("PUBLIC_HTTPS_PORT", s.HTTPSPort),
		checkPort("PUBLIC_HTTP_PORT", s.HTTPPort),
		checkHost("PUBLIC_HOST", s.Host),
	)
}

// checkBucketOrigin refuses a bucket that the chat app cannot use safely, or at all.
func (c *Config) checkBucketOrigin() error {
	a := c.Attachments
	u, _ := url.Parse(strings.Replace(cmp.Or(a.S3PublicEndpoint, a.S3Endpoint), "{bucket}", a.S3Bucket, 1))
	switch {
	case u == nil: // the check of the bucket's settings reports an invalid URL
	case u.Scheme == "https" && strings.EqualFold(strings.TrimSuffix(u.Host, ":443"), c.Site.Domain):
		// A bucket serves uploads without the headers that keep a browser from running them as part of the app.
		return errors.New("S3_PUBLIC_ENDPOINT: must not be the origin of the chat app, SERVICE_DOMAIN")
	case u.Scheme == "http" && (u.Hostname() != "localhost" || !bool(c.Auth.AllowPrivatePDS)):
		return errors.New("S3_PUBLIC_ENDPOINT: must be an https URL with SERVICE_DOMAIN, because browsers load the chat app's files from it")
	}
	return nil
}
