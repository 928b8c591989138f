package persistence

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"catbird/conversation"
)

// Notices stores signed deletions and timers outside the log. They outlast the retention of messages and the
// erasure of their sender, and go with their conversation.
type Notices interface {
	// PutNotice stores a notice, unless its sender has stored the same before. It returns ConvoNotFound,
	// NotMember or NotAccepted unless the sender is a member who can read the log.
	PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n Notice) error
	// Notices returns notices by ID. A former member gets those from before it left.
	Notices(ctx context.Context, q NoticesQuery) ([]Notice, error)
	// TimerTimes returns when the newest timer was stored, for those of the conversations that have one.
	TimerTimes(ctx context.Context, convos []string) (map[string]time.Time, error)
}

// Notice is a notice of either kind. The server does not read Data.
type Notice struct {
	Sender    string
	Admin     bool // the sender could delete the messages of others
	Data      []byte
	CreatedAt time.Time // set by the store
}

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
