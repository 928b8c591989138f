package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/postgres"
	"catbird/persistence/redis"
	"catbird/persistence/sqlite"
	"catbird/router/moderation"
	"catbird/server/decisions"
)

// These timeouts limit how long a node waits for the record of bans and erasures: for loading it before the node
// serves, and for saving it before the node confirms a decision. Messages work without the record, so after a timeout
// the node continues, and retries in the background. Only a node whose database may have been restored keeps waiting
// for the record before it serves.
const (
	recordLoadTimeout = 5 * time.Second
	recordSaveTimeout = 2 * time.Second
)

var errExcluded = errors.New("the cluster uses another database")

// buildRecord chooses where the record of bans and erasures is kept. It uses DATA_DIR if that is writable, and also the
// bucket if there is one. If it can use neither, it uses Redis.
func (s *Server) buildRecord(sharedStore bool) error {
	var tenure func(context.Context) (string, error)
	if db, ok := s.db.(*postgres.Store); ok && !sharedStore {
		address, err := postgres.Address(s.cfg.Database.URL.Reveal())
		if err != nil {
			return fmt.Errorf("DATABASE_URL: %w", err)
		}
		tenure = func(ctx context.Context) (string, error) { return db.Tenure(ctx, address) }
	}
	var places []decisions.Place
	dataDir := s.cfg.Database.DataDir
	switch _, err := blob.OpenDir(dataDir + "/" + decisions.DirName); {
	case err != nil || sharedStore:
	case s.cfg.Embedded():
		path := decisions.FileOf(dataDir, "")
		places = []decisions.Place{s.withReserve(decisions.InFile(path)), decisions.Beside(path)}
	default:
		places = decisions.InDir(dataDir)
	}
	if s.cfg.Attachments.S3Bucket != "" {
		places = append(places, decisions.InBucket(s.files)...)
	}
	switch {
	case len(places) > 0 || sharedStore:
	case s.redis != nil:
		places = decisions.InRedis(redis.Record{Client: s.redis, Label: s.cfg.Cluster.Label})
	default:
		s.log.Warn("no place for the record of bans and erasures, so a restore undoes them: set S3_BUCKET, or DATA_DIR to a writable directory")
	}
	s.recorded = len(places) > 0
	s.record = decisions.New(decisions.Config{
		Store: s.store, Places: places, Tenure: tenure, Embedded: s.cfg.Embedded(), Optional: sharedStore,
		Changed: s.decisionsChanged, Excluded: s.excluded, Logger: s.log,
	})
	return nil
}

// excluded reports whether the cluster has not admitted this node's database.
func (s *Server) excluded() bool { return !s.cluster.Admitted() }

// loadBans reads the record and the bans, so that the node serves no request without them. It runs after the node's
// admission, because a node with the wrong database must not mix its decisions with those of the cluster.
func (s *Server) loadBans(ctx context.Context) error {
	limit := recordLoadTimeout
	return retry(ctx, func() error {
		if s.excluded() {
			return errExcluded
		}
		s.record.Sync(ctx, limit)
		limit = min(2*limit, time.Minute) // for a large record in a slow bucket
		err := cmp.Or(s.record.CheckLoaded(ctx), s.moderator.keepPrivate(ctx, s.cfg.Moderation), s.moderator.gate.Refresh(ctx))
		s.recordUnread.Store(errors.Is(err, decisions.ErrUnread))
		if err == nil && s.excluded() {
			return errExcluded
		}
		return err
	}, func(err error, wait time.Duration) {
		if !errors.Is(err, errExcluded) { // the cluster logs that
			s.log.Warn("cannot read the bans: trying again", "wait", wait, "error", err)
		}
	})
}

// adminDecisions gives the admin API access to the decisions of other databases.
type adminDecisions struct{ s *Server }

// Unconfirmed implements [admin.Decisions].
func (a adminDecisions) Unconfirmed(ctx context.Context) ([]persistence.Decision, error) {
	list, err := a.s.record.Unconfirmed(ctx)
	return list, explainFileError(err)
}

// Resolve implements [admin.Decisions].
func (a adminDecisions) Resolve(ctx context.Context, count int, repeat bool) error {
	if a.s.State() == Joining {
		return errNotReady
	}
	resolve := a.s.record.Discard
	if repeat {
		resolve = a.s.record.Repeat
	}
	if err := resolve(ctx, count); err != nil {
		return explainFileError(err)
	}
	return a.s.moderator.gate.Refresh(ctx)
}

// withReserve returns a Place whose writes may use the embedded database's reserve of disk space, so that they succeed
// when the disk is full.
func (s *Server) withReserve(p decisions.Place) decisions.Place {
	if db, ok := s.db.(*sqlite.Store); ok {
		write := p.Write
		p.Write = func(ctx context.Context, record []byte) error {
			return db.UseReserve(ctx, func() error { return write(ctx, record) })
		}
	}
	return p
}

// erasureRequested starts an erasure that the database has stored, and records it.
func (s *Server) erasureRequested() {
	s.wake.erasures.Fire()
	s.record.Sync(context.Background(), recordSaveTimeout)
}

// releaseErased deletes what an erasure leaves outside the database. The key in Redis also expires by
// itself within minutes, so an outage of Redis does not delay the erasure.
func (s *Server) releaseErased(ctx context.Context, account string) {
	s.wake.expiredFiles.Fire()
	if s.redis == nil || account == "" {
		return
	}
	if err := (redis.UsedTokens{Client: s.redis, Label: s.cfg.Cluster.Label}).Forget(ctx, account); err != nil {
		s.log.Debug("the count of an erased account's tokens stays until it expires", "error", err)
	}
}

// recordingStore adds each change of the bans or the allowed accounts to the record of bans and erasures before the
// call returns.
type recordingStore struct {
	moderation.GateStore
	record *decisions.Keeper
}

// Ban implements [persistence.Bans].
func (r recordingStore) Ban(ctx context.Context, account, reason string) error {
	defer r.record.Sync(ctx, recordSaveTimeout)
	return r.GateStore.Ban(ctx, account, reason)
}

// Unban implements [persistence.Bans].
func (r recordingStore) Unban(ctx context.Context, account string) error {
	defer r.record.Sync(ctx, recordSaveTimeout)
	return r.GateStore.Unban(ctx, account)
}

// SetAccess implements [persistence.AllowList].
func (r recordingStore) SetAccess(ctx context.Context, account string, action persistence.Action) error {
	defer r.record.Sync(ctx, recordSaveTimeout)
	return r.GateStore.SetAccess(ctx, account, action)
}
