package admin

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"catbird/persistence"
)

// Flags are the settings that can be changed on a running node.
type Flags struct {
	// ActorSystem turns actors on.
	ActorSystem bool `json:"actorSystem"`
	// RolloutPercent is the share of conversations that actors serve, 0 to 100.
	RolloutPercent int `json:"rolloutPercent"`
	// Rollback is nil if there is none.
	Rollback *Rollback `json:"rollback,omitempty"`
}

// FlagChange changes the flags that are not nil.
type FlagChange struct {
	ActorSystem    *bool `json:"actorSystem,omitempty"`
	RolloutPercent *int  `json:"rolloutPercent,omitempty"`
	// All is the time of a command that sends this change to all nodes, or zero. With it, RolloutPercent is stored,
	// and the change can start or end a [Rollback]. It is sent as a parameter.
	All time.Time `json:"-"`
}

// IsRollback reports whether the change leaves no conversation to the actors.
func (c FlagChange) IsRollback() bool {
	return c.ActorSystem != nil && !*c.ActorSystem || c.RolloutPercent != nil && *c.RolloutPercent == 0
}

// Rollback is a command that has turned actors off on all nodes, as one node sees it. It also applies to
// nodes that start later.
type Rollback struct {
	At time.Time `json:"at"`
	// Ended is true if this node has since started with ENABLE_ACTOR_SYSTEM=false, so that its settings decide.
	Ended bool `json:"ended,omitempty"`
	// Unsaved is true until this node has stored the rollback in the database.
	Unsaved bool `json:"unsaved,omitempty"`
}

// Actor describes an active actor.
type Actor struct {
	Convo       string  `json:"convoId"`
	Epoch       int64   `json:"epoch"`
	Seq         int64   `json:"seq"`
	Fence       int64   `json:"fence"`
	Mailbox     int     `json:"mailbox"` // number of queued requests
	IdleSeconds float64 `json:"idleSeconds"`
	// Trusted reports whether the actor answers reads from memory at this moment. Across the
	// cluster, at most one actor per conversation is trusted.
	Trusted bool `json:"trusted"`
}

// ActorsPage is a page of a node's actors. Cursor is "" on the last page.
type ActorsPage struct {
	Actors []Actor `json:"actors"`
	Cursor string  `json:"cursor,omitempty"`
}

// DrainResponse is the response to POST /drain and DELETE /drain.
type DrainResponse struct {
	Draining bool `json:"draining"`
}

// FlagStore holds the flags of a node. Its methods may be called from any goroutine.
type FlagStore interface {
	Flags() Flags
	// SetFlags returns when the flags apply to all further requests.
	SetFlags(ctx context.Context, c FlagChange) error
}

// Actors lists the actors of a node.
type Actors interface {
	// List returns up to limit actors after cursor, and the cursor of the next page. The
	// first page has the cursor "". It does not wait for actors.
	List(limit int, cursor string) (page []Actor, next string)
}

// Store is the part of [persistence.Store] that the API uses.
type Store interface {
	Overview(ctx context.Context, convo string) (persistence.Overview, error)
	Growth(ctx context.Context) (persistence.Growth, error)
	Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error)
	Owner(ctx context.Context, convo string) (owner persistence.Owner, owned bool, err error)
}

var errSince = errors.New("must be a duration such as 48h or 7d")

// ParseSince returns now minus the duration s. s is a duration such as 48h, or a
// number of days such as 7d. The result is the zero time, which stands for all data, if
// s is empty or 0.
func ParseSince(s string, now time.Time) (time.Time, error) {
	var age time.Duration
	var err error
	if days, ok := strings.CutSuffix(s, "d"); ok {
		var n int
		n, err = strconv.Atoi(days)
		if n > 36_500 {
			return time.Time{}, errSince
		}
		age = time.Duration(n) * 24 * time.Hour
	} else if s != "" {
		age, err = time.ParseDuration(s)
	}
	switch {
	case err != nil || age < 0:
		return time.Time{}, errSince
	case age == 0:
		return time.Time{}, nil
	default:
		return now.Add(-age).UTC(), nil
	}
}
