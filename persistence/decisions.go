package persistence

import (
	"context"
	"time"
)

// Decisions lists the last ban or unban, and the last erasure, of each account. Triggers add them, so the list
// includes those of nodes of an earlier release. It also has the entries of the [AllowList]. Package server/decisions
// keeps a copy outside the database.
type Decisions interface {
	// ListDecisions returns up to limit decisions, ordered by account and subject, that come after a key.
	ListDecisions(ctx context.Context, after DecisionKey, limit int) ([]Decision, error)
	// DecisionsVersion returns a value that changes when the decisions do.
	DecisionsVersion(ctx context.Context) (DecisionsVersion, error)
	// ApplyDecision repeats a decision that the database has lost, with its original time. It does nothing if the
	// database has this decision or a later one with the same key. An erasure also deletes the access tokens.
	ApplyDecision(ctx context.Context, d Decision) error
	// RecordLocation returns the value that SaveRecordLocation has stored, or 0.
	RecordLocation(ctx context.Context) (int64, error)
	// SaveRecordLocation stores a hash of the [Location] at which the database had all decisions of the record.
	SaveRecordLocation(ctx context.Context, hash int64) error
}

// Action is what was decided about an account.
type Action string

// The actions. They are stored in the database and in the record.
const (
	ActionBan   Action = "ban"
	ActionUnban Action = "unban"
	ActionErase Action = "erase"
	// ActionEarlierErase is an erasure that began before the database listed decisions. The migration infers it
	// from the revocation that an erasure leaves, so a database that has this revocation does not need it.
	ActionEarlierErase Action = "erase-before-upgrade"
	ActionAllow        Action = "allow"
	ActionDisallow     Action = "disallow"
)

// The subjects of decisions.
const (
	SubjectBan     = "ban"
	SubjectErasure = "erasure"
	SubjectAccess  = "access"
)

// Subject returns what the action decides, or "" if the action is unknown.
func (a Action) Subject() string {
	switch a {
	case ActionBan, ActionUnban:
		return SubjectBan
	case ActionErase, ActionEarlierErase:
		return SubjectErasure
	case ActionAllow, ActionDisallow:
		return SubjectAccess
	default:
		return ""
	}
}

// Locks has the accounts that are locked out because the database lacks a decision, each with the strictest one.
type Locks map[string]Action

// strictness is 0 for the actions that lock nobody out. ActionDisallow is the weakest, because a public service ignores it.
var strictness = map[Action]int{ActionDisallow: 1, ActionErase: 2, ActionEarlierErase: 2, ActionBan: 3}

// Add locks an account out, unless the action lets it in or it has a stricter lock.
func (l Locks) Add(account string, action Action) {
	if strictness[action] > strictness[l[account]] {
		l[account] = action
	}
}

// Decision is a ban, the end of a ban, an erasure, or a change of the [AllowList].
type Decision struct {
	Account string    `json:"did"`
	Action  Action    `json:"action"`
	At      time.Time `json:"at"`
}

// DecisionKey is the same for decisions that replace each other.
type DecisionKey struct{ Account, Subject string }

// Key returns the key of d.
func (d Decision) Key() DecisionKey { return DecisionKey{d.Account, d.Action.Subject()} }

// DecisionsVersion is a random number, or 0 if there has never been a decision.
type DecisionsVersion int64

// RestoredBanReason is the reason of a ban that ApplyDecision has repeated. Decisions have no reasons.
const RestoredBanReason = "repeated after a restore"
