package persistence

import (
	"context"
	"time"
)

// Accounts describes accounts to operators. An account includes its DIDs with a fragment.
type Accounts interface {
	// AccountOverview describes an account, and its membership in convo unless that is "". It reads no log.
	AccountOverview(ctx context.Context, account, convo string) (AccountOverview, error)
}

// AccountOverview is what the database has about the delivery to an account. Its tags define its form in the admin API.
type AccountOverview struct {
	Devices []AccountDevice `json:"devices"`
	// Used has the estimate of [Usage] as MessageBytes.
	Used Quotas `json:"used"`
	// Ban has no Account unless the account is banned.
	Ban Ban `json:"ban,omitzero"`
	// Membership has no DID if the account has never been a member.
	Membership AccountMembership `json:"membership,omitzero"`
}

// AccountDevice is a registered device.
type AccountDevice struct {
	DID        string     `json:"did"`
	ID         string     `json:"id"`
	Name       string     `json:"name"`
	LastSeenAt *time.Time `json:"lastSeenAt"`
	// PushEndpoint is a secret, or "" if the device has no usable subscription. PushHost is left to the caller.
	PushEndpoint string `json:"-"`
	PushHost     string `json:"pushHost,omitempty" db:"-"`
	// PushEnded is true if a push service has ended a subscription of the device.
	PushEnded bool `json:"pushEnded,omitempty"`
}

// Quotas has an amount for each quota of an account.
type Quotas struct {
	Convos       int64 `json:"conversations"`
	MessageBytes int64 `json:"messageBytes"`
	FileBytes    int64 `json:"fileBytes"`
	BackupBytes  int64 `json:"backupBytes"`
}

// AccountMembership is what [ConvoView] does not show about a member.
type AccountMembership struct {
	DID    string     `json:"did"`
	LeftAt *time.Time `json:"leftAt,omitempty"`
	// Hidden is true if the account has blocked its inviter.
	Hidden bool `json:"hidden,omitempty"`
	// ReadSeq is nil if only the number of unread messages is known.
	ReadSeq *int64 `json:"readSeq"`
}
