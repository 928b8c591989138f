package config

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"catbird/conversation"
)

const (
	maxConvoQuota = 1_000_000_000
	maxContact    = 200
)

// Moderation configures who may use the service, the quotas of accounts, and where reports go.
type Moderation struct {
	Private         *Switch `name:"private-service" env:"PRIVATE_SERVICE" help:"Admit only the accounts that you allow with catbirdctl allow. If empty, a new service is public, and one that was private stays so. Only false opens it, and only without ALLOWED_ACCOUNTS."`
	Contact         string  `name:"operator-contact" env:"OPERATOR_CONTACT" help:"Whom an account that is not allowed should ask, such as a handle or an email address. Required with PRIVATE_SERVICE."`
	AllowedAccounts string  `name:"allowed-accounts" env:"ALLOWED_ACCOUNTS" help:"Makes the service private: the DIDs of accounts that may use it until catbirdctl disallows them, separated by commas or white space."`
	MaxConvos       int64   `name:"conversation-quota" env:"CONVERSATION_QUOTA" default:"10000" help:"Maximum number of conversations of one account, without invitations. 0 means no limit."`
	MaxBytes        int64   `name:"message-quota-bytes" env:"MESSAGE_QUOTA_BYTES" default:"5368709120" help:"Maximum total size in bytes of the stored messages and commits that one account has sent. 0 means no limit."`
	WebhookURL      Secret  `name:"report-webhook-url" env:"REPORT_WEBHOOK_URL" help:"Webhook that receives each reported message. If empty, only catbirdctl shows reports."`
	WebhookSecret   Secret  `name:"report-webhook-secret" env:"REPORT_WEBHOOK_SECRET" help:"Key that signs the requests, in the same form as PUSH_WEBHOOK_SECRET. Required with REPORT_WEBHOOK_URL."`

	// WasPrivate is not a setting. It is true if PRIVATE_SERVICE is empty, and DATA_DIR records a private service.
	WasPrivate bool `kong:"-"`
}

// IsPrivate reports whether m makes the service private. If it does not, and Private is nil, the database decides.
func (m Moderation) IsPrivate() bool {
	return m.SetsPrivate() || m.WasPrivate || strings.TrimSpace(m.AllowedAccounts) != ""
}

// SetsPrivate reports whether PRIVATE_SERVICE is true.
func (m Moderation) SetsPrivate() bool { return m.Private != nil && bool(*m.Private) }

// Allowed returns the DIDs in ALLOWED_ACCOUNTS.
func (m Moderation) Allowed() (dids []string, err error) {
	for _, text := range strings.FieldsFunc(m.AllowedAccounts, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }) {
		did, isDID := conversation.ParseAccount(text)
		if !isDID {
			return nil, fmt.Errorf("ALLOWED_ACCOUNTS: %.100q is not a DID; handles are not accepted, because they can pass to other accounts: use catbirdctl allow", text)
		}
		dids = append(dids, did)
	}
	if len(dids) == 0 && strings.TrimSpace(m.AllowedAccounts) != "" {
		return nil, errors.New("ALLOWED_ACCOUNTS: names no account; leave it empty, and for a public service set PRIVATE_SERVICE=false")
	}
	return dids, nil
}

// OperatorContact returns OPERATOR_CONTACT as one line.
func (m Moderation) OperatorContact() string { return strings.Join(strings.Fields(m.Contact), " ") }

func (c *Config) validateModeration() error {
	m := c.Moderation
	switch _, err := m.Allowed(); {
	case err != nil:
		return err
	case m.SetsPrivate() && m.OperatorContact() == "":
		return errors.New("OPERATOR_CONTACT: is required with PRIVATE_SERVICE, so that people see whom to ask; set it to your handle or email address")
	case utf8.RuneCountInString(m.OperatorContact()) > maxContact || !utf8.ValidString(m.Contact) || strings.ContainsFunc(m.OperatorContact(), unicode.IsControl):
		return fmt.Errorf("OPERATOR_CONTACT: must be plain text of at most %d characters", maxContact)
	case m.MaxConvos < 0 || m.MaxConvos > maxConvoQuota:
		return fmt.Errorf("CONVERSATION_QUOTA: %d is not between 0 and %d", m.MaxConvos, maxConvoQuota)
	case m.MaxBytes < 0 || m.MaxBytes > maxQuotaBytes:
		return fmt.Errorf("MESSAGE_QUOTA_BYTES: %d is not between 0 and %d", m.MaxBytes, int64(maxQuotaBytes))
	}
	return checkWebhook("REPORT", m.WebhookURL, m.WebhookSecret)
}
