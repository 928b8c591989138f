package persistence

import (
	"context"
	"time"
)

// Tails reads the entries that a push carries.
type Tails interface {
	// Tails returns a Tail for each of messages. It does not check who may read the entries.
	Tails(ctx context.Context, messages []Shown) ([]Tail, error)
}

// Tail is what a device needs in order to show one message. It has no entries if the message is silent, deleted or
// expired, or if more than [RecentMessagesDepth] entries follow it.
type Tail struct {
	// Entries are oldest first. They are the last [TailBefore] commits and proposals among the [TailDepth] entries
	// before the message, and then at most [TailFrom] entries: the message, the later commits and proposals, and the
	// later silent messages of its sender, which may be edits. A ciphertext above [TailBytes] is nil.
	Entries   []Message
	Protected bool
	TimerAt   time.Time // as in [ConvoView]
}

// The limits of a [Tail]. More than this never fits into a push.
const (
	TailDepth  = 100
	TailBefore = 3
	TailFrom   = 8
	TailBytes  = 3000
)
