package persistence

import (
	"context"
	"time"
)

// PushMarks lets nodes finish the push notifications of a node that was killed. Each node keeps one
// mark in the row of its session. Expiry uses the database's clock.
type PushMarks interface {
	// SavePushMark stores a mark, also if its session has ended. Nobody can take it for ttl.
	SavePushMark(ctx context.Context, m PushMark, ttl time.Duration) error
	// TakePushMarks returns the expired marks of ended sessions, and extends them by ttl. Unless the
	// caller deletes them by then, they can be taken again.
	TakePushMarks(ctx context.Context, ttl time.Duration) ([]PushMark, error)
	// DeletePushMark deletes the mark of a session, if it has one.
	DeletePushMark(ctx context.Context, session string) error
	// RecentMessages examines the first limit conversations whose IDs are greater than after. Of
	// each, it returns the newest application message, and the newest by another sender within
	// [RecentMessagesDepth] rows before it, unless they are older than since. It skips silent,
	// deleted and expired messages. next is the last ID that it examined, or "" if there was none.
	RecentMessages(ctx context.Context, since time.Time, after string, limit int) (found []RecentMessage, next string, err error)
}

// RecentMessagesDepth bounds the work of RecentMessages for one conversation.
const RecentMessagesDepth = 1000

// PushMark says that a node has reported all unread messages that it stored before Since.
type PushMark struct {
	Session string
	Since   time.Time // by the node's clock, like the times of its messages
}

// RecentMessage identifies an application message.
type RecentMessage struct {
	Convo, Sender string
	Seq           int64
	At            time.Time
}
