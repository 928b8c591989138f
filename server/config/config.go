package config

import (
	"log/slog"
	"time"

	"catbird/conversation"
)

// Config contains the settings of a node. Get it from the parser or from [Default], and call
// Complete and Check before use.
type Config struct {
	Server   Server   `embed:"" group:"Listeners"`
	Site     Site     `embed:"" group:"Domain"`
	Database Database `embed:"" group:"Database"`
	Actors   Actors   `embed:"" group:"Actors"`
	Cluster  Cluster  `embed:"" group:"Cluster"`
	Policy   Policy   `embed:"" group:"Conversations"`
	Auth     Auth     `embed:"" group:"Authentication"`
	Limits   Limits   `embed:"" group:"Limits"`
	Push     Push     `embed:"" group:"Push notifications"`
	Drain    Drain    `embed:"" group:"Shutdown"`
	Log      Log      `embed:"" group:"Logs"`
	Traces   Traces   `embed:"" group:"Traces"`

	Attachments Attachments `embed:"" group:"Attachments"`
	Moderation  Moderation  `embed:"" group:"Moderation"`
	Backups     Backups     `embed:"" group:"Nightly backups"`
	Alerts      Alerts      `embed:"" group:"Alerts"`
}

// Server contains the addresses on which a node listens. With port 0, the system chooses one.
type Server struct {
	Host         string `name:"server-host" env:"SERVER_HOST" help:"Address of the client API, /health and /metrics. If empty, 0.0.0.0, or 127.0.0.1 with SERVICE_DOMAIN."`
	Port         int    `name:"server-port" env:"SERVER_PORT" default:"8080" help:"Port of the client API, /health and /metrics."`
	InternalHost string `name:"internal-host" env:"INTERNAL_HOST" help:"Address of the internal port. If empty, SERVER_HOST, or 127.0.0.1 without CLUSTER_SECRET. In a cluster without SERVER_HOST, all addresses."`
	InternalPort int    `name:"internal-port" env:"INTERNAL_PORT" default:"8081" help:"Port for other nodes and the admin API, with mutual TLS."`

	PublicURL   string   `name:"public-url" env:"PUBLIC_URL" help:"URL of this service in /.well-known/did.json, such as https://chat.example.org. If empty, the host of SERVICE_DID with https."`
	CORSOrigins []string `name:"cors-origins" env:"CORS_ORIGINS" help:"Websites whose scripts may call the client API, separated by commas: https://app.example.org, or * for all. If empty, browsers allow no other website."`
}

// Database selects the database.
type Database struct {
	URL            Secret `name:"database-url" env:"DATABASE_URL" help:"PostgreSQL database: postgresql://… or host=… dbname=… If empty, the node uses an embedded SQLite database in DATA_DIR."`
	MaxConnections int    `name:"database-max-connections" env:"DATABASE_MAX_CONNECTIONS" default:"20" help:"Maximum number of connections to PostgreSQL."`
	LegacyServer   Switch `name:"legacy-server" env:"LEGACY_SERVER" default:"false" help:"Also maintain the columns that only the legacy server reads. Set it on all nodes while both use the same database."`
	DataDir        string `name:"data-dir" env:"DATA_DIR" default:"./data" help:"Directory of the embedded database, and of the attachments of a single node."`
}

// Actors configures the actor system.
type Actors struct {
	Enable         Switch        `name:"enable-actor-system" env:"ENABLE_ACTOR_SYSTEM" default:"false" help:"Serve conversations from memory, through actors: true, 1, false or 0. If false, every request uses the database directly."`
	RolloutPercent int           `name:"actor-rollout-percent" env:"ACTOR_ROLLOUT_PERCENT" default:"100" help:"Percentage of conversations that actors serve, selected by a hash of the id. A percentage that flags set --all or a rollout has stored replaces it."`
	Plan           string        `name:"actor-rollout-plan" env:"ACTOR_ROLLOUT_PLAN" help:"Start a rollout, unless one has ever started or actors are off: default, or steps such as 10:24h,50:48h,100:7d."`
	IdleTimeout    time.Duration `name:"actor-idle-timeout" env:"ACTOR_IDLE_TIMEOUT" default:"24h" help:"Remove a conversation from memory after this time without requests."`
	Max            int           `name:"actor-max" env:"ACTOR_MAX" default:"100000" help:"Maximum number of conversations in memory. Beyond it, the least recently used ones are removed."`
	MailboxSize    int           `name:"actor-mailbox-size" env:"ACTOR_MAILBOX_SIZE" default:"1024" help:"Maximum number of requests that wait for one conversation. Further ones get 503 MailboxFull."`
}

// Cluster configures how nodes find and authenticate each other.
type Cluster struct {
	RedisURL           Secret   `name:"redis-url" env:"REDIS_URL" help:"redis://… Required for several nodes."`
	NodeName           string   `name:"node-name" env:"NODE_NAME" help:"Name of this node. It must be unique in the cluster, and the same after a restart. If empty, the host name."`
	GossipHost         string   `name:"gossip-host" env:"GOSSIP_HOST" default:"0.0.0.0" help:"Address on which gossip listens."`
	GossipPort         int      `name:"gossip-port" env:"GOSSIP_PORT" default:"7946" help:"UDP and TCP port of gossip."`
	GossipAdvertise    string   `name:"gossip-advertise" env:"GOSSIP_ADVERTISE" help:"Address at which other nodes reach this one. If empty, an address of this machine."`
	GossipJoin         []string `name:"gossip-join" env:"GOSSIP_JOIN" help:"Nodes to join: host:port, separated by commas. A DNS name stands for all its addresses. A node also joins the nodes that it finds in its database."`
	GossipKey          Secret   `name:"gossip-key" env:"GOSSIP_KEY" help:"Encryption key of gossip: 16, 24 or 32 bytes in base64. With several, separated by commas, all decrypt and the first one encrypts. If empty, it is derived from CLUSTER_SECRET."`
	Label              string   `name:"cluster-label" env:"CLUSTER_LABEL" default:"catbird" help:"Name of the cluster. It separates clusters that share a network or Redis."`
	Secret             Secret   `name:"cluster-secret" env:"CLUSTER_SECRET" help:"Authenticates nodes and operators: 32 random bytes in base64, as printed by catbirdctl secret. With several, separated by commas, all are accepted and the first one is used. Required with REDIS_URL or GOSSIP_JOIN. If empty, a single node creates one in DATA_DIR/secrets."`
	HandoffConcurrency int      `name:"handoff-concurrency" env:"HANDOFF_CONCURRENCY" default:"2" help:"How many batches of 256 conversations are handed over to other nodes at the same time."`

	LeaseTTL time.Duration `name:"lease-ttl" env:"LEASE_TTL" default:"5s" help:"How long a node that has stopped responding keeps its conversations."`
}

// Policy contains the limits and rules for conversations.
type Policy struct {
	MaxMembers       int            `name:"max-members" env:"MAX_MEMBERS" default:"1000" help:"Maximum number of active members of a conversation."`
	RemovePolicy     string         `name:"remove-policy" env:"REMOVE_POLICY" default:"creator" help:"Who can remove other members: creator, or member for every member. In a protected group, it only sets the initial policy."`
	MessageRetention *time.Duration `name:"message-retention" env:"MESSAGE_RETENTION" help:"How long application messages and their files are kept. 0 keeps them forever. A change affects only new messages. If empty, a year, but the embedded database deletes those over 30 days old early if space runs out."`
	CommitRetention  time.Duration  `name:"commit-retention" env:"COMMIT_RETENTION" default:"0s" help:"How long commits are kept. 0 keeps them forever."`
}

// Retention returns MESSAGE_RETENTION, or a year if it is not set.
func (p Policy) Retention() time.Duration {
	if p.MessageRetention == nil {
		return conversation.LongRetention
	}
	return *p.MessageRetention
}

// Auth configures the authentication of clients.
type Auth struct {
	ServiceDID string `name:"service-did" env:"SERVICE_DID" help:"DID of this service, the audience (aud) of tokens. If empty, did:web: and SERVICE_DOMAIN. One of them is required unless DEV_TOKENS is true."`
	PLCURL     string `name:"plc-url" env:"PLC_URL" help:"Directory of did:plc, such as a mirror, or a local one for development. It may be private and use http. If empty, https://plc.directory."`
	DevTokens  Switch `name:"dev-tokens" env:"DEV_TOKENS" default:"false" help:"For development and tests only: accept tokens signed with JWT_SECRET (HS256) instead of tokens signed with the keys of DIDs."`
	JWTSecret  Secret `name:"jwt-secret" env:"JWT_SECRET" help:"Secret of at least 32 bytes for DEV_TOKENS. If empty, a single node creates one and logs it."`
	EnforceLXM Switch `name:"enforce-lxm" env:"ENFORCE_LXM" default:"true" help:"Require that a token contains the called method (lxm). A token for another method is always rejected."`
	EnforceJTI Switch `name:"enforce-jti" env:"ENFORCE_JTI" default:"true" help:"Require a token id (jti), and accept each token only once."`
	JTITTL     int    `name:"jti-ttl-seconds" env:"JTI_TTL_SECONDS" default:"120" help:"Minimum time in seconds for which used token ids are stored."`

	AllowPrivatePDS Switch `name:"allow-private-pds" env:"ALLOW_PRIVATE_PDS" default:"false" help:"For development only: also ask a PDS on a private address, or over http, for the status of an account."`
}

// Limits bounds the resources that clients can use.
type Limits struct {
	MaxConnections int           `name:"max-connections" env:"MAX_CONNECTIONS" default:"10000" help:"Maximum number of client connections. Beyond it, idle connections are closed. Subscriptions can use 90 percent of them."`
	MaxInFlight    int           `name:"max-in-flight" env:"MAX_IN_FLIGHT" default:"2048" help:"Maximum number of client requests in progress, a quarter of it for each account. Further ones get 503 Overloaded."`
	RequestTimeout time.Duration `name:"request-timeout" env:"REQUEST_TIMEOUT" default:"30s" help:"Time limit for processing a request, after its body has arrived."`
	RateRPS        float64       `name:"rate-limit-rps" env:"RATE_LIMIT_RPS" default:"50" help:"Requests per second for each account, and for each address that sends requests without a valid token. 0 means no limit, and also turns the limits of invitations and commits off."`
	RateBurst      int           `name:"rate-limit-burst" env:"RATE_LIMIT_BURST" default:"0" help:"How many requests can exceed that rate at once. 0 means four times the rate."`
	TrustedProxies []string      `name:"trusted-proxies" env:"TRUSTED_PROXIES" help:"Addresses or networks of all proxies whose X-Forwarded-For header is trusted, separated by commas. If empty, proxies with private addresses are recognized."`
}

// Push configures Web Push, and the webhook that receives reports of unread messages.
type Push struct {
	Web        Switch   `name:"web-push" env:"WEB_PUSH" default:"true" help:"Let devices subscribe to Web Push, and send notifications to their push services."`
	Contact    string   `name:"web-push-contact" env:"WEB_PUSH_CONTACT" help:"Where push services can reach you: a mailto: or https: URL. If empty, PUBLIC_URL, or the host of SERVICE_DID with https."`
	AllowHosts []string `name:"web-push-allow-hosts" env:"WEB_PUSH_ALLOW_HOSTS" help:"Your own push services, which may have a private address and use http: host:port, or a host for all its ports, separated by commas. Every user can make nodes post to them."`

	URL    Secret `name:"push-webhook-url" env:"PUSH_WEBHOOK_URL" help:"Webhook that is called when a message is still unread after 5 seconds. If empty, none is called."`
	Secret Secret `name:"push-webhook-secret" env:"PUSH_WEBHOOK_SECRET" help:"Key that signs the requests: 32 random bytes in base64, as printed by catbirdctl secret, or a whsec_… secret. Required with PUSH_WEBHOOK_URL."`
}

// Drain configures the graceful shutdown.
type Drain struct {
	Delay   time.Duration `name:"drain-delay" env:"DRAIN_DELAY" default:"0s" help:"How long a node that shuts down still accepts connections, until load balancers notice."`
	Timeout time.Duration `name:"drain-timeout" env:"DRAIN_TIMEOUT" default:"30s" help:"Time limit for the rest of the shutdown."`
}

// Log configures the logs.
type Log struct {
	Level  string `name:"log-level" env:"LOG_LEVEL" default:"info" help:"trace, debug, info, warn or error. Components can have their own level: info,actor=debug. If it is not set, the level in RUST_LOG applies."`
	Format string `name:"log-format" env:"LOG_FORMAT" default:"json" help:"json or text."`
}

// ConversationPolicy converts the Policy settings to a [conversation.Policy].
func (c *Config) ConversationPolicy() conversation.Policy {
	var invitations *conversation.InvitationLimits
	if c.Limits.RateRPS > 0 {
		invitations = conversation.DefaultInvitationLimits()
	}
	return conversation.Policy{
		Invitations:      invitations,
		MaxMembers:       c.Policy.MaxMembers,
		AnyMemberRemoves: c.Policy.RemovePolicy == RemoveMember,
		NoCommitLimit:    c.Limits.RateRPS == 0,
		Retention:        c.Policy.Retention(),
		Evictable:        c.Policy.MessageRetention == nil && c.Embedded(),
	}
}

// Embedded reports whether conversations are stored in the embedded database.
func (c *Config) Embedded() bool { return c.Database.URL == "" }

// Clustered reports whether the node is configured to join a cluster.
func (c *Config) Clustered() bool {
	return c.Cluster.RedisURL != "" || len(c.Cluster.GossipJoin) > 0
}

// The values of REMOVE_POLICY.
const (
	RemoveCreator = "creator"
	RemoveMember  = "member"
)

// Secret is a setting that is never printed or logged.
type Secret string

// String hides the value.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return "[set]"
}

// GoString hides the value.
func (s Secret) GoString() string { return s.String() }

// LogValue hides the value.
func (s Secret) LogValue() slog.Value { return slog.StringValue(s.String()) }

// MarshalText hides the value.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// Reveal returns the value.
func (s Secret) Reveal() string { return string(s) }
