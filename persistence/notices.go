package persistence

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"catbird/conversation"
)

// Notices stores signed deletions and timers outside the log. They outlast the retention of messages and the
// erasure of their sender, and go with their conversation.
type Notices interface {
	// PutNotice stores a notice that [NoticeSender.Admit] admits, unless its sender has stored the same before.
	// One that becomes late raises the conversation's revision, and returns it. Otherwise rev is 0.
	PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n Notice) (rev int64, err error)
	// Notices returns notices by ID. A former member gets those that were stored, or have a SentAt, before it left.
	Notices(ctx context.Context, q NoticesQuery) ([]Notice, error)
	// StampKey returns the secret for the stamps of deletions. Every backup of the database has the same one.
	StampKey(ctx context.Context) ([]byte, error)
}

// NoticeSender is what decides whether a member or a former member can store a notice.
type NoticeSender struct {
	Active, Locked, Replaced bool
	Late                     int // the number of its other late notices, without those that were passed on
}

// Admit returns a refusal, or whether the notice is late: a deletion that no message can follow.
func (s NoticeSender) Admit(kind conversation.NoticeKind, n Notice) (late bool, err error) {
	mayBeLate := kind == conversation.NoticeDeletion && s.Late < conversation.MaxLateNotices
	switch {
	case s.Locked && s.Active:
		return false, conversation.ErrNotAccepted
	case n.PassedOnBy != "":
		return true, nil
	case s.Active && !s.Replaced:
		return n.Late && mayBeLate, nil
	case mayBeLate:
		return true, nil
	case !s.Active:
		return false, conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
	case kind == conversation.NoticeTimer:
		return false, conversation.ErrTimerReplaced
	}
	return false, conversation.ErrDeletionReplaced
}

// Notice is a notice of either kind. The server does not read Data.
type Notice struct {
	Sender    string
	Admin     bool // the sender could delete the messages of others
	Data      []byte
	CreatedAt time.Time // set by the store
	// PassedOnBy is the caller, if it stores or announces a deletion for Sender. Reads leave it empty.
	PassedOnBy string `db:"-"`
	// Late says that no message will follow, although Sender could send one. Reads leave it false.
	Late bool `db:"-"`
	// SentAt is the time of the deleted message, or zero. Those who have left since then may have that message.
	SentAt time.Time
}

// Caller returns who must be a member or a former member to store the notice.
func (n Notice) Caller() string { return cmp.Or(n.PassedOnBy, n.Sender) }

// ID identifies a notice among those of its conversation and kind.
func (n Notice) ID() string {
	sum := sha256.Sum256(append([]byte(n.Sender+"\x00"), n.Data...))
	return hex.EncodeToString(sum[:16])
}

// NoticesQuery selects up to Limit notices whose ID is greater than After.
type NoticesQuery struct {
	Convo, Caller string
	Kind          conversation.NoticeKind
	After         string
	Limit         int
}
