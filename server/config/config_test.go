package config

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"go.uber.org/goleak"
)

// validSecret is a valid CLUSTER_SECRET.
const validSecret = "YSBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ=="

func TestMain(m *testing.M) {
	os.Setenv("SERVICE_DID", "did:web:chat.test") // required
	goleak.VerifyTestMain(m)
}

// load parses, completes and checks the settings, as catbird-server does.
func load(t *testing.T, args ...string) (Config, error) {
	t.Helper()
	if err := CleanEnvironment(); err != nil {
		return Config{}, err
	}
	var c Config
	k, err := kong.New(&c, DecimalNumbers(), kong.Exit(func(int) {}))
	if err != nil {
		t.Fatalf("the declaration does not parse: %v", err)
	}
	if _, err := k.Parse(args); err != nil {
		return c, err
	}
	if err := c.Complete(); err != nil {
		return c, err
	}
	return c, c.Check()
}

// Operators depend on the variables and their defaults.
func TestVariables(t *testing.T) {
	want := map[string]string{
		"SERVICE_DOMAIN": "", "ACME_CA": "", "BEHIND_PROXY_PORT": "0", "PUBLIC_HOST": "", "PUBLIC_HTTPS_PORT": "443", "PUBLIC_HTTP_PORT": "80", "APP_HANDLE_RESOLVER": "", "APP_SIGN_UP_URL": "",
		"SERVER_HOST": "", "SERVER_PORT": "8080", "INTERNAL_HOST": "", "INTERNAL_PORT": "8081", "CORS_ORIGINS": "", "PUBLIC_URL": "",
		"UPLOAD_TOTAL_BYTES": "0", "UPLOAD_RESERVE_BYTES": "0",
		"MAX_UPLOAD_BYTES": "52428800", "UPLOAD_QUOTA_BYTES": "5368709120", "HISTORY_QUOTA_BYTES": "268435456", "S3_BUCKET": "", "S3_ENDPOINT": "", "S3_PUBLIC_ENDPOINT": "",
		"S3_REGION": "us-east-1", "S3_ACCESS_KEY_ID": "", "S3_SECRET_ACCESS_KEY": "", "S3_SESSION_TOKEN": "", "S3_AWS_CREDENTIALS": "false",
		"PUSH_WEBHOOK_URL": "", "PUSH_WEBHOOK_SECRET": "", "WEB_PUSH": "true", "WEB_PUSH_CONTACT": "", "WEB_PUSH_ALLOW_HOSTS": "",
		"ALERT_URL": "", "HEARTBEAT_URL": "", "BACKUP_DIR": "/var/backups/catbird", "BACKUP_DAYS": "7", "BACKUP_FILES": "true", "BACKUP_SHARE_FILES": "false", "BACKUP_SAME_DISK": "false", "BACKUP_PUBLIC_KEY": "",
		"BACKUP_S3_BUCKET": "", "BACKUP_S3_ENDPOINT": "", "BACKUP_S3_REGION": "us-east-1", "BACKUP_S3_ACCESS_KEY_ID": "", "BACKUP_S3_SECRET_ACCESS_KEY": "",
		"PRIVATE_SERVICE": "", "OPERATOR_CONTACT": "",
		"ALLOWED_ACCOUNTS": "", "CONVERSATION_QUOTA": "10000", "MESSAGE_QUOTA_BYTES": "5368709120", "REPORT_WEBHOOK_URL": "", "REPORT_WEBHOOK_SECRET": "",
		"DATABASE_URL": "", "DATABASE_MAX_CONNECTIONS": "20", "LEGACY_SERVER": "false", "DATA_DIR": "./data", "REDIS_URL": "",
		"ENABLE_ACTOR_SYSTEM": "false", "ACTOR_ROLLOUT_PERCENT": "100", "ACTOR_ROLLOUT_PLAN": "", "ACTOR_IDLE_TIMEOUT": "24h",
		"ACTOR_MAX": "100000", "ACTOR_MAILBOX_SIZE": "1024", "NODE_NAME": "", "GOSSIP_HOST": "0.0.0.0",
		"GOSSIP_PORT": "7946", "GOSSIP_ADVERTISE": "", "GOSSIP_JOIN": "", "GOSSIP_KEY": "",
		"CLUSTER_LABEL": "catbird", "CLUSTER_SECRET": "", "LEASE_TTL": "5s", "HANDOFF_CONCURRENCY": "2", "MAX_MEMBERS": "1000",
		"REMOVE_POLICY": "creator", "MESSAGE_RETENTION": "", "COMMIT_RETENTION": "0s",
		"DRAIN_DELAY": "0s", "DRAIN_TIMEOUT": "30s", "JWT_SECRET": "", "SERVICE_DID": "", "DEV_TOKENS": "false", "ENFORCE_LXM": "true",
		"PLC_URL": "", "ALLOW_PRIVATE_PDS": "false",
		"ENFORCE_JTI": "true", "JTI_TTL_SECONDS": "120", "LOG_LEVEL": "info", "LOG_FORMAT": "json",
		"MAX_CONNECTIONS": "10000", "MAX_IN_FLIGHT": "2048", "REQUEST_TIMEOUT": "30s",
		"RATE_LIMIT_RPS": "50", "RATE_LIMIT_BURST": "0", "TRUSTED_PROXIES": "",
		"OTEL_EXPORTER_OTLP_ENDPOINT": "", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": "", "OTEL_SERVICE_NAME": "",
		"OTEL_TRACES_SAMPLER": "parentbased_always_on", "OTEL_TRACES_SAMPLER_ARG": "", "OTEL_SDK_DISABLED": "false",
	}
	var c Config
	k, err := kong.New(&c)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range k.Model.Flags {
		if f.Name == "help" {
			continue
		}
		if len(f.Tag.Envs) != 1 {
			t.Errorf("--%s has no variable", f.Name)
			continue
		}
		env := f.Tag.Envs[0]
		def, known := want[env]
		if !known {
			t.Errorf("%s is unexpected", env)
		}
		if f.Default != def {
			t.Errorf("default of %s = %q, want %q", env, f.Default, def)
		}
		if flag := strings.ToLower(strings.ReplaceAll(env, "_", "-")); f.Name != flag {
			t.Errorf("the flag of %s is --%s, want --%s", env, f.Name, flag)
		}
		help := Help(f.Value)
		if f.Help == "" || !strings.Contains(help, "$"+env) || !strings.Contains(help, def) {
			t.Errorf("--help of %s lacks the description, the default or the variable: %q", env, help)
		}
		if f.Group == nil {
			t.Errorf("--%s has no group in --help", f.Name)
		}
		delete(want, env)
	}
	for env := range want {
		t.Errorf("%s is missing", env)
	}
}

func TestDefaultsRequireOnlyAServiceDID(t *testing.T) {
	t.Setenv("ACTOR_MAX", "7") // not read by Default
	c := Default()
	c.Auth.ServiceDID = "did:web:chat.test"
	if err := c.Complete(); err != nil {
		t.Fatal(err)
	}
	if err := c.Check(); err != nil {
		t.Fatalf("the defaults are not valid: %v", err)
	}
	if c.Actors.Max != 100000 || bool(c.Actors.Enable) || !bool(c.Auth.EnforceJTI) || !bool(c.Auth.EnforceLXM) || c.Cluster.LeaseTTL != 5*time.Second {
		t.Errorf("got %+v, want the defaults", c)
	}
	if c.Cluster.NodeName == "" || c.Server.InternalHost != "127.0.0.1" {
		t.Errorf("after Complete: node %q, internal host %q, want the host name and 127.0.0.1", c.Cluster.NodeName, c.Server.InternalHost)
	}
}

func TestValuesFromVariablesAndFlags(t *testing.T) {
	t.Setenv("ENABLE_ACTOR_SYSTEM", "1")
	t.Setenv("ENFORCE_JTI", "0")
	t.Setenv("ENFORCE_LXM", "0")
	t.Setenv("ACTOR_MAX", "5")
	t.Setenv("MESSAGE_RETENTION", "0")
	t.Setenv("SERVER_HOST", "") // like an unset variable
	t.Setenv("GOSSIP_JOIN", "a:1, b.example:7946")
	t.Setenv("REDIS_URL", "redis://localhost/0")
	t.Setenv("DATABASE_URL", "postgresql://localhost/catbird")
	t.Setenv("CLUSTER_SECRET", validSecret)
	t.Setenv("TRUSTED_PROXIES", "10.0.0.0/8, 2001:db8::1,")
	c, err := load(t, "--actor-max=6", "--enforce-lxm", "--remove-policy=member", "--rate-limit-rps=2.5")
	if err != nil {
		t.Fatal(err)
	}
	if !bool(c.Actors.Enable) || bool(c.Auth.EnforceJTI) || !bool(c.Auth.EnforceLXM) {
		t.Errorf("switches: %v %v %v", c.Actors.Enable, c.Auth.EnforceJTI, c.Auth.EnforceLXM)
	}
	if c.Actors.Max != 6 || c.Server.Host != "0.0.0.0" || c.Limits.RateBurst != 10 {
		t.Errorf("max %d, host %q, burst %d", c.Actors.Max, c.Server.Host, c.Limits.RateBurst)
	}
	if got := fmt.Sprint(c.Cluster.GossipJoin); got != "[a:1 b.example:7946]" {
		t.Errorf("join = %s", got)
	}
	proxies, err := c.Limits.Proxies()
	if got := fmt.Sprint(proxies); got != "[10.0.0.0/8 2001:db8::1/128]" || err != nil {
		t.Errorf("trusted proxies = %s, %v", got, err)
	}
	p := c.ConversationPolicy()
	if !p.AnyMemberRemoves || p.Retention != 0 || p.MaxMembers != 1000 {
		t.Errorf("policy = %+v", p)
	}
	if c.Embedded() || !c.Clustered() {
		t.Errorf("embedded %v, clustered %v", c.Embedded(), c.Clustered())
	}
}

func TestInvalidValues(t *testing.T) {
	const key31 = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=="
	for env, values := range map[string][]string{
		"ENABLE_ACTOR_SYSTEM":      {"yes", "ture", "on", "2", "", " "},
		"DEV_TOKENS":               {"yes"},
		"ENFORCE_LXM":              {"no"},
		"PLC_URL":                  {"plc.directory", "ftp://plc.test", "http://", "https://u:hunter2@plc.test", "https://plc.test?a"},
		"LEGACY_SERVER":            {"on"},
		"ENFORCE_JTI":              {"t"},
		"SERVER_PORT":              {"http", "-1", "65536"},
		"INTERNAL_PORT":            {"8080", "99999"},
		"SERVER_HOST":              {"a b", "http://x", "x:80"},
		"DATABASE_URL":             {"mysql://u:hunter2@h/d", "host=x hunter2", "postgres:/hunter2"},
		"DATABASE_MAX_CONNECTIONS": {"0", "2", "many"},
		"REDIS_URL":                {"http://:hunter2@h"},
		"ACTOR_ROLLOUT_PERCENT":    {"-1", "101", "half"},
		"ACTOR_IDLE_TIMEOUT":       {"60", "0s", "-1h"},
		"ACTOR_MAX":                {"0"},
		"ACTOR_MAILBOX_SIZE":       {"0", "1e3"},
		"NODE_NAME":                {"a b", strings.Repeat("n", 64)},
		"CLUSTER_LABEL":            {"ü"},
		"GOSSIP_PORT":              {"70000"},
		"PUBLIC_URL":               {"chat.example.org", "https://chat.example.org/xrpc", "ftp://chat.example.org"},
		"CORS_ORIGINS":             {"app.example.org", "https://app.example.org/", "https://a.example,b", "null"},
		"GOSSIP_HOST":              {"x/y"},
		"GOSSIP_KEY":               {"short", key31},
		"CLUSTER_SECRET":           {"a secret in words, but with more than 32 bytes", key31, strings.Repeat("A", 44), validSecret + ",weak", ",", " ", "\n"},
		"HANDOFF_CONCURRENCY":      {"0", "65", "all"},
		"LEASE_TTL":                {"100ms", "1h", "5"},
		"MAX_MEMBERS":              {"0"},
		"REMOVE_POLICY":            {"anyone", "Member"},
		"MESSAGE_RETENTION":        {"-1h", "30", "1ms"},
		"COMMIT_RETENTION":         {"-1h"},
		"DRAIN_DELAY":              {"-1s", "x"},
		"DRAIN_TIMEOUT":            {"0s"},
		"SERVICE_DID":              {"example.com", ""},
		"JTI_TTL_SECONDS":          {"0", "2m"},
		"MAX_CONNECTIONS":          {"0"},
		"MAX_IN_FLIGHT":            {"0"},
		"REQUEST_TIMEOUT":          {"0s"},
		"RATE_LIMIT_RPS":           {"-1", "NaN"},
		"RATE_LIMIT_BURST":         {"-1"},
		"TRUSTED_PROXIES":          {"proxy.example", "10.0.0.0/33", "10.0.0.1:80", "10.0.0.1,x"},
		"LOG_LEVEL":                {"loud", "info,debug", "info,=debug", "actor=x"},
		"LOG_FORMAT":               {"xml"},

		"OTEL_EXPORTER_OTLP_ENDPOINT":        {"collector:4318", "grpc://u:hunter2@h", "http://", "http://h:port"},
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": {"/v1/traces"},
	} {
		for _, v := range values {
			t.Run(env+"="+v, func(t *testing.T) {
				if env == "REDIS_URL" {
					t.Setenv("CLUSTER_SECRET", validSecret)
				}
				t.Setenv(env, v)
				_, err := load(t)
				if err == nil {
					t.Fatal("got no error, want one")
				}
				if !strings.Contains(err.Error(), env) {
					t.Errorf("the error does not name the variable: %v", err)
				}
				if strings.Contains(err.Error(), "\n") || strings.Contains(err.Error(), "hunter2") {
					t.Errorf("the error has several lines or contains a password: %q", err)
				}
			})
		}
	}
}

func TestInvalidCombinations(t *testing.T) {
	for _, c := range []struct {
		name string
		env  map[string]string
		want string
	}{
		{"redis without secret", map[string]string{"REDIS_URL": "redis://h"}, "CLUSTER_SECRET"},
		{"join without secret", map[string]string{"GOSSIP_JOIN": "h:1"}, "CLUSTER_SECRET"},
		{"join without redis", map[string]string{"GOSSIP_JOIN": "h:1", "CLUSTER_SECRET": validSecret}, "GOSSIP_JOIN"},
		{"join on the embedded database", map[string]string{
			"GOSSIP_JOIN": "h:1", "CLUSTER_SECRET": validSecret, "REDIS_URL": "redis://h",
		}, "GOSSIP_JOIN"},
		{"join without port", map[string]string{
			"GOSSIP_JOIN": "h", "CLUSTER_SECRET": validSecret, "REDIS_URL": "redis://h", "DATABASE_URL": "postgres://h/d",
		}, "GOSSIP_JOIN"},
		{"a webhook without a scheme", map[string]string{"PUSH_WEBHOOK_URL": "push.example.org"}, "PUSH_WEBHOOK_URL"},
		{"a webhook without a secret", map[string]string{"PUSH_WEBHOOK_URL": "https://push.example.org"}, "PUSH_WEBHOOK_SECRET"},
		{"a contact without a scheme", map[string]string{"WEB_PUSH_CONTACT": "admin@example.org"}, "WEB_PUSH_CONTACT"},
		{"a URL as a push host", map[string]string{"WEB_PUSH_ALLOW_HOSTS": "http://127.0.0.1/"}, "WEB_PUSH_ALLOW_HOSTS"},
		{"a webhook for reports without a secret", map[string]string{"REPORT_WEBHOOK_URL": "https://reports.example.org"}, "REPORT_WEBHOOK_SECRET"},
		{"a private service without a contact", map[string]string{"PRIVATE_SERVICE": "true", "OPERATOR_CONTACT": " "}, "OPERATOR_CONTACT"},
		{"a contact with a control character", map[string]string{"OPERATOR_CONTACT": "alice\x1b[2J"}, "OPERATOR_CONTACT"},
		{"a handle among the allowed accounts", map[string]string{"ALLOWED_ACCOUNTS": "did:plc:a, bob.example.org"}, "ALLOWED_ACCOUNTS"},
		{"a list of allowed accounts with only commas", map[string]string{"ALLOWED_ACCOUNTS": ","}, "ALLOWED_ACCOUNTS"},
		{"a negative quota", map[string]string{"MESSAGE_QUOTA_BYTES": "-1"}, "MESSAGE_QUOTA_BYTES"},
		{"a secret without development tokens", map[string]string{"JWT_SECRET": strings.Repeat("s", 32)}, "JWT_SECRET"},
		{"a cluster with development tokens and without a secret", map[string]string{
			"DEV_TOKENS": "true", "CLUSTER_SECRET": validSecret, "REDIS_URL": "redis://h",
		}, "JWT_SECRET"},
		{"development tokens with a short secret", map[string]string{"DEV_TOKENS": "true", "JWT_SECRET": strings.Repeat("s", 31)}, "JWT_SECRET"},
		{"an open admin API", map[string]string{"INTERNAL_HOST": "0.0.0.0"}, "CLUSTER_SECRET"},
		{"one port for both", map[string]string{"SERVER_PORT": "9000", "INTERNAL_PORT": "9000"}, "INTERNAL_PORT"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for k, v := range c.env {
				t.Setenv(k, v)
			}
			if _, err := load(t); err == nil || !strings.HasPrefix(err.Error(), c.want+":") {
				t.Errorf("err = %v, want an error about %s", err, c.want)
			}
		})
	}
}

func TestDevelopmentTokensRequireNoServiceDID(t *testing.T) {
	t.Setenv("SERVICE_DID", "")
	for _, secret := range []string{"", strings.Repeat("s", 32)} {
		t.Setenv("JWT_SECRET", secret)
		if _, err := load(t, "--dev-tokens"); err != nil {
			t.Error(err)
		}
	}
}

func TestCheckShared(t *testing.T) {
	c := Default()
	c.Auth.ServiceDID = "did:web:chat.test"
	c.Cluster.GossipJoin, c.Cluster.RedisURL, c.Cluster.Secret = []string{"h:1"}, "redis://h", validSecret
	if err := c.Complete(); err != nil {
		t.Fatal(err)
	}
	if err := c.CheckWithSharedStore(); err != nil {
		t.Error(err)
	}
	if c.Check() == nil {
		t.Error("Check accepts a cluster of processes with the embedded database")
	}
	c.Server.Port = -1
	if c.CheckWithSharedStore() == nil {
		t.Error("an invalid port was accepted")
	}
}

func TestGossipKeys(t *testing.T) {
	c := Cluster{GossipKey: "AAAAAAAAAAAAAAAAAAAAAA==, AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="}
	keys, err := c.GossipKeys()
	if err != nil || len(keys) != 2 || len(keys[0]) != 16 || len(keys[1]) != 32 {
		t.Errorf("keys = %x, %v", keys, err)
	}
}

// Without GOSSIP_KEY, one gossip key is derived from each cluster secret, in the same order. A
// rolling restart that rotates the secret therefore also rotates the key.
func TestGossipKeysAreDerivedFromClusterSecret(t *testing.T) {
	other := "dGhlIHNlY3JldCBvZiBhbm90aGVyIGNsdXN0ZXIsIDMyIGJ5dGVzIGFuZCBtb3Jl"
	both, err := Cluster{Secret: Secret(validSecret + ", " + other)}.GossipKeys()
	if err != nil || len(both) != 2 || len(both[0]) != 32 {
		t.Fatalf("keys = %x, %v", both, err)
	}
	second, err := Cluster{Secret: Secret(other)}.GossipKeys()
	if err != nil || len(second) != 1 || !bytes.Equal(second[0], both[1]) || bytes.Equal(both[0], both[1]) {
		t.Errorf("keys = %x, %v, and together %x", second, err, both)
	}
	if keys, err := (Cluster{}).GossipKeys(); err != nil || len(keys) != 0 {
		t.Errorf("keys without a secret = %x, %v, want none", keys, err)
	}
}

func TestSecretsAreHidden(t *testing.T) {
	c := Default()
	c.Auth.JWTSecret, c.Database.URL, c.Cluster.Secret = "hunter2", "postgres://u:hunter2@h/d", "hunter2"
	var out bytes.Buffer
	slog.New(slog.NewJSONHandler(&out, nil)).Info("config", "config", c, "secret", c.Cluster.Secret)
	for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
		fmt.Fprintf(&out, format, c)
	}
	if strings.Contains(out.String(), "hunter2") {
		t.Errorf("a secret was printed: %s", out.String())
	}
	if c.Auth.JWTSecret.Reveal() != "hunter2" {
		t.Error("Reveal does not return the value")
	}
}
