package config

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/server/telemetry"
)

const allAddresses = "0.0.0.0"

// Complete fills in defaults that depend on the machine or on other settings.
func (c *Config) Complete() error {
	if c.Cluster.NodeName == "" {
		host, err := os.Hostname()
		if err != nil {
			return fmt.Errorf("NODE_NAME: is not set, and the host name is unknown: %w", err)
		}
		c.Cluster.NodeName = host
	}
	if err := c.completeSite(); err != nil {
		return err
	}
	c.Server.Host = cmp.Or(c.Server.Host, allAddresses)
	if c.Cluster.Secret == "" { // only this machine can read the node's own secret
		c.Server.InternalHost = cmp.Or(c.Server.InternalHost, "127.0.0.1")
	}
	c.Server.InternalHost = cmp.Or(c.Server.InternalHost, c.Server.Host)
	if c.Limits.RateBurst == 0 {
		c.Limits.RateBurst = max(1, int(4*c.Limits.RateRPS))
	}
	c.Cluster.GossipJoin = splitList(c.Cluster.GossipJoin)
	c.Server.CORSOrigins = splitList(c.Server.CORSOrigins)
	c.Push.AllowHosts = splitList(c.Push.AllowHosts)
	c.Attachments.trim()
	return nil
}

// Check returns a one-line error that names the first invalid setting, or nil.
func (c *Config) Check() error {
	if err := c.CheckWithSharedStore(); err != nil {
		return err
	}
	if len(c.Cluster.GossipJoin) > 0 && c.Embedded() {
		return errors.New("GOSSIP_JOIN: needs DATABASE_URL; the embedded database belongs to one process")
	}
	return nil
}

// CheckDatabase is like Check, for commands that only use the database.
func (c *Config) CheckDatabase() error {
	return cmp.Or(c.validateDatabase(), c.validateLog())
}

// CheckWithSharedStore is like Check, for nodes that share an open store in one process. Such nodes may form
// a cluster on the embedded database.
func (c *Config) CheckWithSharedStore() error {
	for _, check := range []func() error{
		c.validateText, c.validateServer, c.validateSite, c.validateDatabase, c.validateActors, c.validateCluster, c.validatePush, c.validateModeration,
		c.validatePolicy, c.validateAuth, c.validateLimits, c.validateAttachments, c.validateUpkeep, c.validateLog, c.validateTraces,
	} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func isOrigin(s string) bool {
	u, err := url.Parse(s)
	return err == nil && u.Host != "" && s == u.Scheme+"://"+u.Host
}

func (c *Config) validateServer() error {
	s := c.Server
	if s.Port != 0 && s.Port == s.InternalPort && (s.InternalHost == "" || s.InternalHost == s.Host || net.ParseIP(s.Host).IsUnspecified()) {
		return fmt.Errorf("INTERNAL_PORT: %d is also SERVER_PORT", s.InternalPort)
	}
	if u := s.PublicURL; u != "" && (!isOrigin(u) || !strings.HasPrefix(u, "https:") && !strings.HasPrefix(u, "http:")) {
		return errors.New("PUBLIC_URL: must be an origin such as https://chat.example.org, without credentials or a path")
	}
	for _, origin := range s.CORSOrigins {
		if origin != "*" && !isOrigin(strings.TrimSuffix(origin, ":*")) { // :* stands for any port
			return fmt.Errorf("CORS_ORIGINS: %q is neither * nor an origin such as https://app.example.org", origin)
		}
	}
	return cmp.Or(
		checkPort("SERVER_PORT", s.Port),
		checkPort("INTERNAL_PORT", s.InternalPort),
		checkHost("SERVER_HOST", s.Host),
		checkHost("INTERNAL_HOST", s.InternalHost),
	)
}

func (c *Config) validateDatabase() error {
	d := c.Database
	if d.URL == "" && d.DataDir == "" {
		return errors.New("DATA_DIR: must be set when DATABASE_URL is not")
	}
	return cmp.Or(
		checkDatabaseURL(d.URL),
		c.checkDataDir(),
		checkRange("DATABASE_MAX_CONNECTIONS", d.MaxConnections, 3, 10_000),
	)
}

func (c *Config) validateActors() error {
	a := c.Actors
	if _, err := ParsePlan(a.Plan); a.Plan != "" && err != nil {
		return fmt.Errorf("ACTOR_ROLLOUT_PLAN: %w", err)
	}
	return cmp.Or(
		checkRange("ACTOR_ROLLOUT_PERCENT", a.RolloutPercent, 0, 100),
		checkDuration("ACTOR_IDLE_TIMEOUT", a.IdleTimeout, time.Millisecond, 0),
		checkRange("ACTOR_MAX", a.Max, 1, 100_000_000),
		checkRange("ACTOR_MAILBOX_SIZE", a.MailboxSize, 1, 1_000_000),
	)
}

func (c *Config) validateCluster() error {
	k := c.Cluster
	if c.Clustered() && k.Secret == "" {
		return errors.New("CLUSTER_SECRET: is required with REDIS_URL or GOSSIP_JOIN")
	}
	if _, err := k.Secrets(); err != nil {
		return err
	}
	if k.Secret == "" && !isLoopback(c.Server.InternalHost) {
		return errors.New("CLUSTER_SECRET: is required unless INTERNAL_HOST is a loopback address")
	}
	if len(k.GossipJoin) > 0 && k.RedisURL == "" {
		return errors.New("GOSSIP_JOIN: requires REDIS_URL")
	}
	for _, addr := range k.GossipJoin {
		h, p, err := net.SplitHostPort(addr)
		n, portErr := strconv.Atoi(p)
		if err != nil || portErr != nil || h == "" || n < 1 || n > 65535 {
			return fmt.Errorf("GOSSIP_JOIN: %q is not host:port", addr)
		}
	}
	if _, err := k.GossipKeys(); err != nil {
		return err
	}
	return cmp.Or(
		checkRedisURL(k.RedisURL),
		checkRange("HANDOFF_CONCURRENCY", k.HandoffConcurrency, 1, 64),
		checkName("NODE_NAME", k.NodeName, 63),
		checkName("CLUSTER_LABEL", k.Label, 63),
		checkPort("GOSSIP_PORT", k.GossipPort),
		checkHost("GOSSIP_HOST", k.GossipHost),
		checkHost("GOSSIP_ADVERTISE", k.GossipAdvertise),
		checkDuration("LEASE_TTL", k.LeaseTTL, 300*time.Millisecond, 5*time.Minute),
	)
}

// isLoopback reports whether host is reachable only from this machine.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// minSecretBytes is the minimum length of a cluster secret in bytes.
const minSecretBytes = 32

// ErrWeakSecret means that a value of CLUSTER_SECRET is malformed.
var ErrWeakSecret = fmt.Errorf("CLUSTER_SECRET: must be at least %d random bytes in base64, several separated by commas; catbirdctl secret prints one", minSecretBytes)

// Secrets returns the decoded values of CLUSTER_SECRET, or nil if it is not set. A node
// authenticates with the first secret and accepts all of them.
func (c Cluster) Secrets() ([][]byte, error) {
	var secrets [][]byte
	for text := range strings.SplitSeq(string(c.Secret), ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		secret, err := base64.StdEncoding.DecodeString(text)
		distinct := map[byte]bool{}
		for _, b := range secret {
			distinct[b] = true
		}
		// 32 random bytes practically never have fewer than 16 distinct values.
		if err != nil || len(secret) < minSecretBytes || len(distinct) < minSecretBytes/2 {
			return nil, ErrWeakSecret
		}
		secrets = append(secrets, secret)
	}
	if c.Secret != "" && len(secrets) == 0 { // only commas and spaces, which would turn authentication off
		return nil, ErrWeakSecret
	}
	return secrets, nil
}

// GossipKeys returns the decoded values of GOSSIP_KEY. The first key encrypts. If GOSSIP_KEY is not
// set, the keys are derived from CLUSTER_SECRET.
func (c Cluster) GossipKeys() ([][]byte, error) {
	var keys [][]byte
	for text := range strings.SplitSeq(string(c.GossipKey), ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		key, err := base64.StdEncoding.DecodeString(text)
		if err != nil || (len(key) != 16 && len(key) != 24 && len(key) != 32) {
			return nil, errors.New("GOSSIP_KEY: must be 16, 24 or 32 bytes in base64, several separated by commas")
		}
		keys = append(keys, key)
	}
	if len(keys) > 0 {
		return keys, nil
	}
	secrets, err := c.Secrets()
	if err != nil {
		return nil, err
	}
	for _, secret := range secrets {
		key, err := hkdf.Key(sha256.New, secret, nil, "catbird gossip", 32)
		if err != nil {
			return nil, fmt.Errorf("deriving the gossip key: %w", err)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

func (c *Config) validatePolicy() error {
	p := c.Policy
	if p.RemovePolicy != RemoveCreator && p.RemovePolicy != RemoveMember {
		return fmt.Errorf("REMOVE_POLICY: %q is neither %s nor %s", p.RemovePolicy, RemoveCreator, RemoveMember)
	}
	return cmp.Or(
		checkRange("MAX_MEMBERS", p.MaxMembers, 1, 100_000),
		checkRetention("MESSAGE_RETENTION", p.Retention()),
		checkRetention("COMMIT_RETENTION", p.CommitRetention),
	)
}

// minJWTSecretBytes is the minimum length in bytes of a secret for HS256 (RFC 7518 section 3.2).
const minJWTSecretBytes = 32

func (c *Config) validateAuth() error {
	a := c.Auth
	switch {
	case a.ServiceDID != "" && !conversation.IsValidDID(a.ServiceDID):
		return fmt.Errorf("SERVICE_DID: %q is not a DID", a.ServiceDID)
	case a.PLCURL != "" && !isBaseURL(a.PLCURL):
		return errors.New("PLC_URL: must be an http or https URL without credentials or a query, such as https://plc.directory")
	case bool(a.DevTokens) && a.JWTSecret == "" && c.Clustered():
		return errors.New("JWT_SECRET: set the same secret on all nodes, which DEV_TOKENS=true needs in a cluster")
	case a.JWTSecret != "" && bool(a.DevTokens) && len(a.JWTSecret) < minJWTSecretBytes:
		return fmt.Errorf("JWT_SECRET: must have at least %d bytes", minJWTSecretBytes)
	case !bool(a.DevTokens) && a.JWTSecret != "":
		return errors.New("JWT_SECRET: remove it, or set DEV_TOKENS=true for development and tests")
	case !bool(a.DevTokens) && a.ServiceDID == "":
		return errors.New("SERVICE_DID: set the DID of this service, such as did:web:chat.example.org, or DEV_TOKENS=true for development and tests")
	}
	return checkRange("JTI_TTL_SECONDS", a.JTITTL, 1, 86_400)
}

// isBaseURL reports whether s is an HTTP or HTTPS URL to which a path can be appended.
func isBaseURL(s string) bool {
	u, err := url.Parse(s)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil && !strings.ContainsAny(s, "?# ")
}

func (c *Config) validateLimits() error {
	l := c.Limits
	if l.RateRPS < 0 || l.RateRPS > 1e9 || math.IsNaN(l.RateRPS) {
		return fmt.Errorf("RATE_LIMIT_RPS: %v is not a rate", l.RateRPS)
	}
	if _, err := l.Proxies(); err != nil {
		return err
	}
	return cmp.Or(
		checkRange("MAX_CONNECTIONS", l.MaxConnections, 1, 10_000_000),
		checkRange("MAX_IN_FLIGHT", l.MaxInFlight, 1, 1_000_000),
		checkDuration("REQUEST_TIMEOUT", l.RequestTimeout, 100*time.Millisecond, time.Hour),
		checkRange("RATE_LIMIT_BURST", l.RateBurst, 0, 1_000_000_000),
		checkDuration("DRAIN_DELAY", c.Drain.Delay, 0, time.Hour),
		checkDuration("DRAIN_TIMEOUT", c.Drain.Timeout, 100*time.Millisecond, time.Hour),
	)
}

// Proxies returns the networks of TRUSTED_PROXIES.
func (l Limits) Proxies() ([]netip.Prefix, error) {
	var out []netip.Prefix
	for _, text := range splitList(l.TrustedProxies) {
		network, err := netip.ParsePrefix(text)
		if address, addrErr := netip.ParseAddr(text); addrErr == nil {
			address = address.Unmap()
			network, err = address.Prefix(address.BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("TRUSTED_PROXIES: %q is neither an address nor a network", text)
		}
		out = append(out, network)
	}
	return out, nil
}

func (c *Config) validateLog() error {
	if _, err := telemetry.ParseLevels(c.Log.Level); err != nil {
		return fmt.Errorf("LOG_LEVEL: %w", err)
	}
	if f := c.Log.Format; f != telemetry.FormatJSON && f != telemetry.FormatText {
		return fmt.Errorf("LOG_FORMAT: %q is neither %s nor %s", f, telemetry.FormatJSON, telemetry.FormatText)
	}
	return nil
}

func checkPort(name string, v int) error {
	if v < 0 || v > 65535 {
		return fmt.Errorf("%s: %d is not a port (0 to 65535)", name, v)
	}
	return nil
}

func checkHost(name, v string) error {
	if strings.ContainsAny(v, " \t\r\n/") || (strings.Contains(v, ":") && net.ParseIP(v) == nil) {
		return fmt.Errorf("%s: %q is not a host name or an IP address", name, v)
	}
	return nil
}

func checkRange(name string, v, low, high int) error {
	if v < low || v > high {
		return fmt.Errorf("%s: %d is not between %d and %d", name, v, low, high)
	}
	return nil
}

// checkDuration checks a duration; high 0 means no upper bound.
func checkDuration(name string, v, low, high time.Duration) error {
	if v < low {
		return fmt.Errorf("%s: %v is less than %v", name, v, low)
	}
	if high > 0 && v > high {
		return fmt.Errorf("%s: %v is more than %v", name, v, high)
	}
	return nil
}

func checkRetention(name string, v time.Duration) error {
	if v != 0 && v < time.Second {
		return fmt.Errorf("%s: %v is less than a second; 0 keeps all", name, v)
	}
	return nil
}

func checkName(variable, v string, maxLen int) error {
	if v == "" || len(v) > maxLen {
		return fmt.Errorf("%s: must have 1 to %d characters", variable, maxLen)
	}
	for _, c := range []byte(v) {
		if c <= ' ' || c >= 0x7f {
			return fmt.Errorf("%s: must be printable ASCII without spaces", variable)
		}
	}
	return nil
}

// checkScheme checks the scheme of a URL. The error does not contain the URL, because it may
// include a password.
func checkScheme(name string, v Secret, allowed ...string) error {
	if v == "" {
		return nil
	}
	// Nothing else is checked here: the standard library rejects URLs with several hosts, which are
	// valid for PostgreSQL and Redis.
	got, rest, ok := strings.Cut(string(v), "://")
	if !ok || rest == "" {
		return fmt.Errorf("%s: is not a URL", name)
	}
	if !slices.Contains(allowed, got) {
		return fmt.Errorf("%s: must begin with %s://", name, strings.Join(allowed, ":// or "))
	}
	return nil
}

// checkWebhook checks the settings whose names start with kind.
func checkWebhook(kind string, endpoint, secret Secret) error {
	if endpoint == "" {
		return nil
	}
	if err := checkHTTPURL(kind+"_WEBHOOK_URL", endpoint.Reveal()); err != nil {
		return err
	}
	text, prefixed := strings.CutPrefix(secret.Reveal(), "whsec_")
	minBytes := minSecretBytes
	if prefixed {
		minBytes = 24 // the shortest key that Standard Webhooks allows
	}
	if key, err := base64.StdEncoding.DecodeString(text); err != nil || len(key) < minBytes {
		return errors.New(kind + "_WEBHOOK_SECRET: must be at least 32 bytes in base64, or whsec_ and at least 24; catbirdctl secret prints one")
	}
	return nil
}
