package files

import (
	"context"
	"slices"
	"time"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

// The result of [CheckOrigin] is stored as a claim on this name, which no store has.
const (
	originStore = "origin"
	originSound = "sound"
	// originInterrupted means that the database had sessions which no node renewed.
	originInterrupted = "interrupted"
)

const (
	sessionPollInterval = 100 * time.Millisecond
	maxSessionWait      = time.Minute
)

// CheckOrigin finds out whether the database may be a copy of a running installation of release 0.3, whose bucket has
// no marker. Such a copy has the sessions of the original's nodes, and nobody renews them. So has the original after
// a crash. The first call for a database waits up to the TTL of these sessions, and stores the result.
//
// Call it before the node starts its own session, also without a bucket: the node ends abandoned sessions, and its
// next start may have one.
func CheckOrigin(ctx context.Context, db Database, embedded bool) error {
	sessions, err := db.LiveSessions(ctx) // first, because a node stores its result before it starts a session
	if err != nil {
		return err
	}
	if known, err := db.FileClaims(ctx, originStore); err != nil || len(known) > 0 {
		return err
	}
	origin := originSound
	if abandoned, err := areAbandoned(ctx, db, embedded, sessions); err != nil {
		return err
	} else if abandoned {
		origin = originInterrupted
	}
	return db.SaveFileClaim(ctx, originStore, origin, 0)
}

// areAbandoned reports whether there are sessions, and none of them is renewed or ended within its TTL.
func areAbandoned(ctx context.Context, db Database, embedded bool, sessions []persistence.Session) (bool, error) {
	if len(sessions) == 0 || embedded { // no other node can use an embedded database
		return len(sessions) > 0, nil
	}
	for range min(sessions[0].TTL, maxSessionWait) / sessionPollInterval {
		if !ctxwait.Sleep(ctx, sessionPollInterval) {
			return false, context.Cause(ctx)
		}
		now, err := db.LiveSessions(ctx)
		if err != nil || slices.ContainsFunc(sessions, func(s persistence.Session) bool { return !slices.Contains(now, s) }) {
			return false, err
		}
	}
	return true, nil
}

func (g *Guard) wasInterrupted(ctx context.Context) (bool, error) {
	known, err := g.db.FileClaims(ctx, originStore)
	return slices.ContainsFunc(known, func(c persistence.FileClaim) bool { return c.Term == originInterrupted }), err
}
