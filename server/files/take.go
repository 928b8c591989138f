package files

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/internal/ctxwait"
	"catbird/persistence/blob"
)

// heartbeatKey is the object that a Resuming database changes instead of the marker.
const heartbeatKey = "catbird/resuming"

var errInUse = conversation.NewError(conversation.InvalidRequest,
	"the nodes of another database are using this store; give a copy a bucket of its own, or stop the nodes of the database that this one replaces, or use --force")

// Take makes the database the owner of the store. The nodes of every other database stop changing it.
//
// Unless force is set, it first watches a bucket for takeRounds. It refuses with InvalidRequest if another database
// is at work there, or if the database has nothing to do with the store's files. The hold applies in either case.
func (g *Guard) Take(ctx context.Context, force bool) (Status, error) {
	status, err := g.check(ctx, beforeDelete)
	if err == nil && !force && status.State != Owned {
		err = g.checkTake(ctx)
	}
	if err == nil {
		err = g.takeOver(ctx)
	}
	if err != nil {
		return Status{}, err
	}
	return g.check(ctx, beforeWrite)
}

func (g *Guard) checkTake(ctx context.Context) error {
	v, err := g.read(ctx)
	if err != nil {
		return err
	}
	if len(v.claims) == 0 {
		s, err := g.survey(ctx, sampleSize, time.Time{})
		if err != nil {
			return err
		}
		if s.strays*2 > s.files {
			return conversation.NewError(conversation.InvalidRequest,
				"this database has never owned this store, and lacks %d of its %d files; check DATABASE_URL and S3_BUCKET, or use --force", s.strays, s.files)
		}
	}
	if g.bucket == nil || !v.marked { // nodes of release 0.3 show no sign of life
		return nil
	}
	return g.awaitSilence(ctx, v)
}

// awaitSilence returns nil when no other database has shown a sign of life for longer than a running owner would.
func (g *Guard) awaitSilence(ctx context.Context, first view) error {
	firstBeat, err := g.readHeartbeat(ctx)
	if err != nil {
		return err
	}
	g.log.Info("waiting to see whether another database uses the bucket", "wait", takeRounds*g.interval)
	for range takeRounds {
		if !ctxwait.Sleep(ctx, g.interval) {
			return context.Cause(ctx)
		}
		v, err := g.read(ctx)
		if err != nil || v.decide(true).State == Owned { // through another node
			return err
		}
		beat, err := g.readHeartbeat(ctx)
		if err != nil {
			return err
		}
		if !v.marker.equal(first.marker) || beat != firstBeat && !strings.HasPrefix(beat, v.instance) {
			return errInUse
		}
	}
	return nil
}

func (g *Guard) readHeartbeat(ctx context.Context) (string, error) {
	data, err := blob.Read(ctx, g.store, heartbeatKey)
	if errors.Is(err, blob.ErrNotFound) {
		return "", nil
	}
	return string(data), inStore(err)
}

func (g *Guard) writeHeartbeat(ctx context.Context, v view) error {
	return inStore(blob.Write(ctx, g.store, heartbeatKey, []byte(v.instance+" "+rand.Text())))
}

func (g *Guard) takeOver(ctx context.Context) error {
	done, err := g.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer done()
	v, err := g.read(ctx)
	if err == nil {
		_, err = g.beginTerm(ctx, v, true)
	}
	return err
}

// beginTerm replaces the marker's term. taken is true if the operator has asked for that.
func (g *Guard) beginTerm(ctx context.Context, v view, taken bool) (Status, error) {
	// The database that is replaced may have messages with these uploads.
	if err := g.db.HoldUnattachedUploads(ctx, hold); err != nil {
		return Status{}, err
	}
	m := g.nextTerm(v, taken)
	if err := g.write(ctx, v, m); err != nil {
		return Status{}, err
	}
	g.log.Info("took over the store for files", "by_command", taken)
	return Status{State: Owned, HeldUntil: g.holdEnd(m.Since)}, nil
}

// nextTerm returns the marker of a new term in a store that may have another database's files. A directory gets no
// hold: it is not shared, and a full disk needs deletions at once.
func (g *Guard) nextTerm(v view, taken bool) marker {
	old, now := v.marker, g.now()
	m := marker{Store: cmp.Or(old.Store, rand.Text()), Term: rand.Text()}
	if g.bucket == nil {
		return m
	}
	m.Began, m.Since = now, now
	if old.Store == "" {
		m.Adoption = &adoption{now.Truncate(time.Second), taken} // buckets state times in whole seconds
		return m
	}
	m.Forks = old.forksWith(fork{Term: old.Term, Counter: old.Counter, Sites: old.Sites})
	if old.Adoption != nil {
		m.Adoption = &adoption{old.Adoption.First, taken}
	}
	return m
}
