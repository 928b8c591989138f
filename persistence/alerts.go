package persistence

import (
	"context"
	"time"
)

// Alerts decides, together with [Reads.Unread], who receives a push notification and what it says.
type Alerts interface {
	// Mute sets whether an active member has muted a conversation. The setting outlasts a departure. A
	// member who has never set it has the setting of the nearest of the last 8 predecessors.
	Mute(ctx context.Context, convo, caller string, mode MuteMode) error
	// Invitees returns the members whom Unread leaves out because they have not accepted, and who were
	// invited within a window or got their first message in it. A first message that is deleted has no
	// substitute, so each invitation matches at most two points in time. It leaves out members who have
	// muted the conversation or blocked their inviter.
	//
	// In a direct conversation, every message counts if the invitee and the inviter have both accepted a live
	// group, among [BadgeDepth] memberships of the invitee.
	//
	// It also returns the creators of links who got a request within a window, if that request still waits.
	Invitees(ctx context.Context, windows []Window) ([]Invitee, error)
	// RecentInvitations returns up to limit conversations with an open invitation or a request to join that
	// is not older than since, each with the time of the newest.
	RecentInvitations(ctx context.Context, since time.Time, limit int) ([]Window, error)
	// Badges returns the total of each of dids: its unread messages, but 1 for an invitation. Muted and
	// replaced conversations do not count. It reads at most [BadgeDepth] memberships of each.
	Badges(ctx context.Context, dids []string) ([]Badge, error)
	// Settled returns those of recipients who need no notification any more: they have left, muted or read the
	// conversation, or blocked their inviter.
	Settled(ctx context.Context, recipients []Recipient) ([]Recipient, error)
	// Mentioned returns those of mentions that pass a mute, with Unread set. The member has [MutedExceptMentions], has
	// accepted the conversation, and has neither read the message nor blocked its sender. The message still exists.
	// While the member's read position is unknown, as beside the legacy server, any unread message lets it pass.
	Mentioned(ctx context.Context, mentions []Mention) ([]Mention, error)
}

// MuteMode says which messages of a conversation notify a member.
type MuteMode int

// The modes of [Alerts.Mute].
const (
	Unmuted MuteMode = iota
	Muted
	MutedExceptMentions
)

// Mention is an account that the message with Seq names. It is never stored.
type Mention struct {
	DID, Convo  string
	Seq, Unread int64
}

const (
	// FirstMessageDepth is how many rows after an invitation Invitees searches for the first message.
	FirstMessageDepth = 32
	// BadgeDepth bounds the work of Badges for one account.
	BadgeDepth = 2000
)

// Window is a period in a conversation. It includes both ends.
type Window struct {
	Convo        string
	Since, Until time.Time
}

// Invitee is a member who has not accepted. Seq is that of the first message since the invitation, or
// else the end of the log at the time of the invitation. If every message counts, it is that of the window's last.
type Invitee struct {
	DID, Convo  string
	Seq, Unread int64
	// Request is true if DID has a link instead. Seq is then 0, and Unread is the number of accounts that wait.
	Request bool
}

// Recipient is an account that is to be notified of a conversation.
type Recipient struct{ DID, Convo string }

// Badge is the number that an account's app shows on its icon.
type Badge struct {
	DID   string
	Total int64
	// Convos are the conversations in which a notification may still be current. With Partial, the account has
	// [BadgeDepth] memberships or more, so some may be missing.
	Convos  []Waiting
	Partial bool
}

// Waiting is an invitation, or a conversation with unread messages. Its member has not muted it, unless OnlyMentions is set.
type Waiting struct {
	Convo     string
	Count     int64 // of unread messages, but 1 for an invitation
	JoinedSeq int64
	// Invited is set until the member has accepted this conversation itself.
	Invited, OnlyMentions, Replaced bool
}

// BadgeRow is a membership that a store has read for a [Badge].
type BadgeRow struct {
	DID string
	Waiting
	IsLast bool // it is number BadgeDepth, and its Count may be 0
}

// NewBadges returns the badge of each of dids.
func NewBadges(dids []string, rows []BadgeRow) []Badge {
	badges, byDID := make([]Badge, len(dids)), make(map[string]*Badge, len(dids))
	for i, did := range dids {
		badges[i].DID, byDID[did] = did, &badges[i]
	}
	for _, row := range rows {
		b := byDID[row.DID]
		if b.Partial = b.Partial || row.IsLast; row.Count > 0 {
			b.Convos = append(b.Convos, row.Waiting)
		}
		if !row.OnlyMentions && !row.Replaced {
			b.Total += row.Count
		}
	}
	return badges
}
