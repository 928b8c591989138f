package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// PushContact returns the URL at which push services can reach the operator, or "" if none is known.
func (c *Config) PushContact() string {
	own := c.Server.PublicURL
	did, _, _ := strings.Cut(c.Auth.ServiceDID, "#")
	if path, isWeb := strings.CutPrefix(did, "did:web:"); isWeb && !strings.HasPrefix(own, "https:") {
		host, _, _ := strings.Cut(strings.ToLower(path), ":")
		own = "https://" + strings.Replace(host, "%3a", ":", 1)
	}
	if !strings.HasPrefix(own, "https:") {
		own = ""
	}
	return cmp.Or(c.Push.Contact, own)
}

func (c *Config) validatePush() error {
	errs := []error{checkWebhook("PUSH", c.Push.URL, c.Push.Secret)}
	if c.Push.Contact != "" && !isContact(c.Push.Contact) {
		errs = append(errs, errors.New("WEB_PUSH_CONTACT: must be a URL such as mailto:admin@example.org or https://example.org/contact"))
	}
	for _, host := range c.Push.AllowHosts {
		if u, err := url.Parse("//" + host); err != nil || u.Host != host || u.Hostname() == "" || strings.Contains(host, "*") {
			errs = append(errs, fmt.Errorf("WEB_PUSH_ALLOW_HOSTS: %q is not a host or host:port", host))
		}
	}
	return errors.Join(errs...)
}

func isContact(text string) bool {
	u, err := url.Parse(text)
	return err == nil && !strings.Contains(text, " ") &&
		(u.Scheme == "https" && u.Host != "" || u.Scheme == "mailto" && strings.Contains(u.Opaque, "@"))
}
