package config

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxShown is the length of the longest value that [Config.Shared] returns as it is. A longer value becomes a digest.
const maxShown = 100

// Shared returns the effective values of the settings that must be the same on all nodes of a cluster, by name. Other
// settings describe a node's own machine, or may differ for a canary. A value that [Config.Shown] hides, even in part,
// is replaced by "#" and a digest. Nodes of different releases compare these texts, so their form must not change.
func (c *Config) Shared() map[string]string {
	private := ""
	if c.Moderation.Private != nil {
		private = fmt.Sprint(bool(*c.Moderation.Private))
	}
	_, redis, _ := strings.Cut(c.Cluster.RedisURL.Reveal(), "://")
	redis, _, _ = strings.Cut(redis, "?")
	values := map[string]any{
		"CLUSTER_LABEL": c.Cluster.Label, "CLUSTER_SECRET": c.Cluster.Secret, "GOSSIP_KEY": c.Cluster.GossipKey,
		"LEASE_TTL": c.Cluster.LeaseTTL, "LEGACY_SERVER": c.Database.LegacyServer,
		"REDIS_URL": Secret(redis[strings.LastIndex(redis, "@")+1:]), // each node can have its own user and options

		"MESSAGE_RETENTION": retentionInWords(c.Policy.Retention()), "COMMIT_RETENTION": retentionInWords(c.Policy.CommitRetention),
		"MAX_MEMBERS": c.Policy.MaxMembers, "REMOVE_POLICY": c.Policy.RemovePolicy,

		"SERVICE_DID": c.Auth.ServiceDID, "SERVICE_DOMAIN": c.Site.Domain, "PUBLIC_URL": c.Server.PublicURL, "CORS_ORIGINS": c.Server.CORSOrigins,
		"APP_HANDLE_RESOLVER": c.Site.HandleResolver, "APP_SIGN_UP_URL": c.Site.SignUp,

		"PLC_URL": c.Auth.PLCURL, "DEV_TOKENS": c.Auth.DevTokens, "JWT_SECRET": c.Auth.JWTSecret, "ALLOW_PRIVATE_PDS": c.Auth.AllowPrivatePDS,
		"ENFORCE_LXM": c.Auth.EnforceLXM, "ENFORCE_JTI": c.Auth.EnforceJTI, "JTI_TTL_SECONDS": c.Auth.JTITTL,

		"WEB_PUSH": c.Push.Web, "WEB_PUSH_ALLOW_HOSTS": c.Push.AllowHosts, "PUSH_WEBHOOK_URL": c.Push.URL, "PUSH_WEBHOOK_SECRET": c.Push.Secret,

		"MAX_UPLOAD_BYTES": c.Attachments.MaxUploadBytes, "UPLOAD_QUOTA_BYTES": c.Attachments.QuotaBytes,
		"HISTORY_QUOTA_BYTES": c.Attachments.HistoryQuotaBytes, "UPLOAD_TOTAL_BYTES": c.Attachments.TotalBytes,
		"S3_BUCKET": c.Attachments.S3Bucket, "S3_ENDPOINT": c.Attachments.S3Endpoint,
		"S3_PUBLIC_ENDPOINT": c.Attachments.S3PublicEndpoint, "S3_REGION": c.Attachments.S3Region,

		"PRIVATE_SERVICE": private, "OPERATOR_CONTACT": c.Moderation.Contact,
		"ALLOWED_ACCOUNTS":   strings.Fields(strings.ReplaceAll(c.Moderation.AllowedAccounts, ",", " ")),
		"CONVERSATION_QUOTA": c.Moderation.MaxConvos, "MESSAGE_QUOTA_BYTES": c.Moderation.MaxBytes,
		"REPORT_WEBHOOK_URL": c.Moderation.WebhookURL, "REPORT_WEBHOOK_SECRET": c.Moderation.WebhookSecret,
	}
	shared, shown := make(map[string]string, len(values)), c.Shown()
	for name, value := range values {
		shared[name] = sharedText(name, value, isHidden(shown[name]))
	}
	return shared
}

func sharedText(name string, value any, hidden bool) string {
	text := fmt.Sprint(value)
	switch v := value.(type) {
	case Secret:
		text = v.Reveal()
	case Switch:
		text = fmt.Sprint(bool(v))
	case []string:
		text = strings.Join(slices.Sorted(slices.Values(v)), ",")
	}
	if text == "" || !hidden && len(text) <= maxShown {
		return text
	}
	sum := sha256.Sum256([]byte(name + "=" + text))
	return fmt.Sprintf("#%x", sum[:3]) // enough to detect a difference, and too little to identify a secret
}

// retentionInWords returns a retention as [Config.Shared] has it.
func retentionInWords(d time.Duration) string {
	if d <= 0 {
		return "forever"
	}
	return InWords(d)
}
