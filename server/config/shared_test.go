package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSharedSettingsExist(t *testing.T) {
	c := Default()
	for name := range c.Shared() {
		if !slices.Contains(Vars(), name) {
			t.Errorf("%s is not a setting", name)
		}
	}
}

func TestSharedSettingsHideSecrets(t *testing.T) {
	shared := func(secret Secret) map[string]string {
		c := Default()
		c.Cluster.Secret, c.Cluster.GossipKey, c.Auth.JWTSecret, c.Push.URL, c.Push.Secret = secret, secret, secret, secret, secret
		c.Moderation.WebhookURL, c.Moderation.WebhookSecret = secret, secret
		c.Site.HandleResolver = "https://user:" + secret.Reveal() + "@pds.test"
		return c.Shared()
	}
	a, b := shared("hunter2"), shared("hunter3")
	if text := fmt.Sprint(a); strings.Contains(text, "hunter") {
		t.Errorf("a secret is in %s", text)
	}
	if maps.DeleteFunc(a, func(name, value string) bool { return b[name] == value }); len(a) != 8 {
		t.Errorf("only these differ: %v", a)
	}
}

func TestEquivalentSettingsAgree(t *testing.T) {
	a, b := Default(), Default()
	b.Policy.MessageRetention = new(365 * 24 * time.Hour)
	a.Server.CORSOrigins, b.Server.CORSOrigins = []string{"x", "y"}, []string{"y", "x"}
	a.Cluster.RedisURL, b.Cluster.RedisURL = "redis://redis/1", "redis://user:password@redis/1?pool_size=3"
	b.Cluster.NodeName, b.Actors.Enable, b.Limits.MaxConnections = "b", true, 1
	if !maps.Equal(a.Shared(), b.Shared()) {
		t.Errorf("%v differs from\n%v", a.Shared(), b.Shared())
	}
}

func TestSharedSettingsHideWhatShownHides(t *testing.T) {
	for name, value := range map[string]string{
		"ALLOWED_ACCOUNTS": "did:web:hunter2.test", "OPERATOR_CONTACT": "hunter2.test",
		"APP_SIGN_UP_URL": "https://pds.test/invite/hunter2", "PLC_URL": "https://plc.test/hunter2",
	} {
		c, err := FromVars(map[string]string{name: value})
		if shown, shared := c.Shown()[name], c.Shared()[name]; err != nil || strings.Contains(shown, "hunter2") || !strings.HasPrefix(shared, "#") {
			t.Errorf("%s is shown as %q and shared as %q (%v)", name, shown, shared, err)
		}
	}
}
