package config

import (
	"strings"
	"testing"
)

func TestDomainAsPeopleTypeIt(t *testing.T) {
	for text, want := range map[string]string{
		"chat.example.org": "chat.example.org", " HTTPS://Chat.Example.ORG/\r": "chat.example.org",
		"http://chat.example.org.": "chat.example.org", "https://chat.example.org.:443/": "chat.example.org",
		"Bücher.example": "xn--bcher-kva.example", "xn--bcher-kva.example": "xn--bcher-kva.example", "straße.example": "xn--strae-oqa.example",

		" ": "", "localhost": "", "192.0.2.1": "", "[::1]": "", "chat.example.org:8443": "", "example.org/chat": "", "*.example.org": "",
		"me@example.org": "", "a..example": "", "a_b.example": "", "ftp://example.org": "", "did:web:example.org": "", "a.example,b.example": "",
		strings.Repeat("a", 64) + ".example": "",
	} {
		got, err := ParseDomain(text)
		if got != want || (err != nil) != (want == "") || err != nil && !strings.HasPrefix(err.Error(), "SERVICE_DOMAIN: ") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestSettingsFollowFromTheDomain(t *testing.T) {
	t.Setenv("SERVICE_DID", "")
	t.Setenv("SERVICE_DOMAIN", "https://Chat.test/")
	must := func(args ...string) Config {
		t.Helper()
		c, err := load(t, args...)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	c := must("--acme-ca=https://127.0.0.1:1/dir")
	if c.Auth.ServiceDID != "did:web:chat.test" || c.Server.Host != "127.0.0.1" || c.Server.InternalHost != "127.0.0.1" ||
		c.PushContact() != "https://chat.test" || len(c.Limits.TrustedProxies) > 0 || c.Site.Directory() != "https://127.0.0.1:1/dir" {
		t.Errorf("with a certificate: %+v", c)
	}
	c = must("--behind-proxy-port=8082", "--acme-ca=https://127.0.0.1:1/dir", "--redis-url=redis://h", "--cluster-secret="+validSecret)
	if c.Site.Directory() != "" || c.Server.Host != "127.0.0.1" || c.Server.InternalHost != "0.0.0.0" {
		t.Errorf("in a cluster behind a proxy: %+v", c)
	}
	c = must("--behind-proxy-port=8082", "--service-did=did:plc:service", "--server-host=10.0.0.1", "--trusted-proxies=192.0.2.1")
	if c.Auth.ServiceDID != "did:plc:service" || c.Server.PublicURL != "https://chat.test" || c.Server.Host != "10.0.0.1" || len(c.Limits.TrustedProxies) != 1 {
		t.Errorf("with explicit settings: %+v", c)
	}

	const bucket = "--behind-proxy-port=8082 --s3-bucket=files --s3-access-key-id=a --s3-secret-access-key=b --s3-endpoint="
	must(strings.Fields(bucket + "http://s3:8333 --s3-public-endpoint=https://files.test")...)
	must(strings.Fields(bucket + "http://localhost:8333 --allow-private-pds")...)

	for args, want := range map[string]string{
		bucket + "http://s3:8333 --allow-private-pds":                     "S3_PUBLIC_ENDPOINT",
		bucket + "http://localhost:8333":                                  "S3_PUBLIC_ENDPOINT",
		bucket + "https://s3.test --s3-public-endpoint=HTTP://files.test": "S3_PUBLIC_ENDPOINT",

		"":                                 "ACME_CA",
		"--acme-ca=http://127.0.0.1:1/dir": "ACME_CA",
		"--acme-ca=letsencrpyt":            "ACME_CA",
		"--acme-ca=https://127.0.0.1:1/dir --redis-url=redis://h --cluster-secret=" + validSecret: "BEHIND_PROXY_PORT",
		"--behind-proxy-port=8080":                                                             "BEHIND_PROXY_PORT",
		"--behind-proxy-port=70000":                                                            "BEHIND_PROXY_PORT",
		"--behind-proxy-port=8082 --service-domain=":                                           "SERVICE_DOMAIN",
		"--behind-proxy-port=8082 --app-sign-up-url=pds.test":                                  "APP_SIGN_UP_URL",
		"--behind-proxy-port=8082 --app-handle-resolver=http://pds.test":                       "APP_HANDLE_RESOLVER",
		"--behind-proxy-port=8082 --s3-endpoint=https://CHAT.test:443":                         "S3_PUBLIC_ENDPOINT",
		"--behind-proxy-port=8082 --s3-bucket=chat --s3-public-endpoint=https://{bucket}.test": "S3_PUBLIC_ENDPOINT",
	} {
		if _, err := load(t, strings.Fields(args)...); err == nil || !strings.HasPrefix(err.Error(), want+": ") {
			t.Errorf("%q: got %v, want an error about %s", args, err, want)
		}
	}
}

func TestSignUpURL(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		given  string
		access Moderation
		want   string
		link   bool
	}{
		{"", Moderation{}, "https://bsky.social", false},
		{" Off ", Moderation{}, "", false},
		{"", Moderation{Private: new(Switch(true))}, "https://bsky.social", true},
		{"", Moderation{AllowedAccounts: "did:plc:alice"}, "https://bsky.social", true},
		{"https://pds.test ", Moderation{Private: new(Switch(true))}, "https://pds.test", false},
	} {
		cfg := Config{Site: Site{SignUp: c.given}, Moderation: c.access}
		if got, link := cfg.SignUpURL(), cfg.SignUpNeedsLink(); got != c.want || link != c.link {
			t.Errorf("%q with %+v: got %q and %v, want %q and %v", c.given, c.access, got, link, c.want, c.link)
		}
	}
}
