package sqlstore

import (
	"context"
	"math/rand/v2"
	"time"

	"catbird/persistence"
)

// The share 0 is a row of catbird_rollback, where the nodes of release 0.7 read and write it too.
const (
	replaceRollback = ` ON CONFLICT (node) DO UPDATE SET began_at = excluded.began_at`
	putRollback     = `INSERT INTO catbird_rollback VALUES (@node, @at)` + replaceRollback
	shareSwapped    = `EXISTS (SELECT 1 FROM catbird_rollout WHERE version = @version)`
)

// Share returns the share as it applies to a node.
func (s *Store) Share(ctx context.Context, node string) (persistence.Share, error) {
	return s.one[persistence.Share](ctx, "read the share", Read, `
		SELECT b.began_at, EXISTS (SELECT 1 FROM catbird_rollback WHERE node = @node AND began_at = b.began_at),
			coalesce(r.percent, 0), r.set_at, coalesce(r.plan, ''), coalesce(r.version, 0), now()
		FROM (SELECT 1) one LEFT JOIN catbird_rollback b ON b.node = '' LEFT JOIN catbird_rollout r ON true`,
		Args{"node": node})
}

// SwapShare replaces the share unless it has changed. It holds no lock between round trips, so a frozen node cannot
// hold up the others.
func (s *Store) SwapShare(ctx context.Context, old, next persistence.Share) (bool, error) {
	var swapped int64
	b := newBatch(Args{
		"old": old.Version, "version": rand.Int64(), "percent": next.Percent, "set_at": nullIfZero(next.SetAt), "plan": next.Plan,
		"was": old.Rollback, "at": next.Rollback,
	}).count(&swapped, `
		INSERT INTO catbird_rollout AS r VALUES (1, @version, @percent, @set_at, @plan)
		ON CONFLICT (id) DO UPDATE SET version = @version, percent = @percent, set_at = @set_at, plan = @plan WHERE r.version = @old`)
	switch {
	case next.Rollback.Equal(old.Rollback):
	case next.Rollback.IsZero():
		b.exec(`DELETE FROM catbird_rollback WHERE (node <> '' OR began_at = @was) AND ` + shareSwapped)
	default:
		b.exec(`INSERT INTO catbird_rollback SELECT '', @at WHERE ` + shareSwapped + replaceRollback)
	}
	err := s.db.Run(ctx, "store the share", Change, b)
	return zeroIfFailed(swapped > 0, err)
}

// StartRollback stores a rollback.
func (s *Store) StartRollback(ctx context.Context, at time.Time) error {
	return s.exec(ctx, "store a rollback", Idempotent, putRollback, Args{"node": "", "at": at})
}

// EndRollbackFor ends a rollback for one node.
func (s *Store) EndRollbackFor(ctx context.Context, node string, at time.Time) error {
	return s.exec(ctx, "end a rollback for a node", Idempotent, putRollback, Args{"node": node, "at": at})
}

// Catbird's commits and those of the legacy server are in separate indexes, which suffice to find duplicates.
const (
	pageOfConvos  = `(SELECT id FROM conversations WHERE id > @after ORDER BY id LIMIT @limit) page`
	chosenCommits = `SELECT convo_id, epoch FROM messages g WHERE convo_id = ANY(ARRAY(SELECT id FROM chosen)) AND message_type = 'commit' AND `
	hasNewCommit  = `EXISTS (SELECT 1 FROM messages g WHERE convo_id = d.convo_id AND epoch = d.epoch AND message_type = 'commit' AND created_at >= @new AND `
)

// DuplicateEpochs finds epochs with several commits.
func (s *Store) DuplicateEpochs(ctx context.Context, q persistence.DuplicatesQuery) (found []persistence.DuplicateEpoch, next string, err error) {
	err = s.db.Run(ctx, "find duplicate epochs", Read, newBatch(Args{"new": q.NewSince, "active": q.ActiveSince, "after": q.After, "limit": q.Limit}).
		one(&next, `SELECT CASE WHEN count(*) = @limit THEN max(id) ELSE '' END FROM `+pageOfConvos).
		all(&found, `
			WITH chosen AS (SELECT id FROM `+pageOfConvos+` UNION SELECT id FROM conversations WHERE catbird_last_activity >= @active OR updated_at >= @active)
			SELECT convo_id, epoch, `+hasNewCommit+`{not_legacy}) AND NOT `+hasNewCommit+`NOT {not_legacy})
			FROM (
				SELECT convo_id, epoch FROM (`+chosenCommits+`{not_legacy} UNION ALL `+chosenCommits+`NOT {not_legacy}) commits
				GROUP BY convo_id, epoch HAVING count(*) > 1
			) d ORDER BY 3 DESC, 1, 2 LIMIT 10`))
	return found, next, err
}
