package persistence

import (
	"context"
	"time"
)

// Archiving stores which conversations a member has put away. Only clients act on that.
type Archiving interface {
	// Archive sets [ConvoView.ArchivedAt] of an active member. The zero time takes the conversation out
	// of the archive. A member who is added to a successor starts with their time of its predecessor.
	Archive(ctx context.Context, convo, caller string, at time.Time) error
}
