package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	overviewSQL = `
SELECT c.id, ` + currentEpoch + `, ` + currentSeq + `, coalesce(c.creator_did, ''), coalesce(c.created_at, 'epoch')
FROM conversations c WHERE c.id = $1`
	overviewMembersSQL = `
SELECT m.member_did, coalesce(m.joined_at, 'epoch'), m.left_at,
	CASE WHEN m.left_at IS NULL THEN greatest(` + shownUnread + `, 0) ELSE 0 END
FROM members m JOIN conversations c ON c.id = m.convo_id WHERE m.convo_id = $1 ORDER BY m.joined_at, m.member_did COLLATE "C"`
	overviewEpochsSQL = `
SELECT coalesce(m.epoch, 0), count(*) FILTER (WHERE m.message_type = 'commit'),
	count(*) FILTER (WHERE m.message_type IS DISTINCT FROM 'commit'), min(m.created_at), max(m.created_at)
FROM (
	SELECT epoch, message_type, created_at FROM messages WHERE convo_id = $1 AND catbird_v IS NOT NULL
	UNION ALL SELECT epoch, message_type, created_at FROM messages WHERE convo_id = $1 AND catbird_v IS NULL
) m GROUP BY 1 ORDER BY 1`
)

// queueSnapshot queues the statements of build in a read-only transaction with one snapshot.
func queueSnapshot(b *pgx.Batch, build func()) {
	b.Queue("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
	build()
	b.Queue("COMMIT")
}

// Overview returns one conversation for operators.
func (s *Store) Overview(ctx context.Context, convo string) (persistence.Overview, error) {
	var o persistence.Overview
	var exists bool
	err := s.pipeline(ctx, s.main, "read an overview", reads, func(b *pgx.Batch) {
		o, exists = persistence.Overview{Members: []persistence.OverviewMember{}, ByEpoch: []persistence.EpochSummary{}}, false
		queueSnapshot(b, func() {
			b.Queue(overviewSQL, convo).Query(eachRow(func(r pgx.Rows) error {
				exists = true
				return r.Scan(&o.ID, &o.Epoch, &o.Seq, &o.Creator, (*utcTime)(&o.CreatedAt))
			}))
			b.Queue(overviewMembersSQL, convo).Query(eachRow(func(r pgx.Rows) error {
				var m persistence.OverviewMember
				if err := r.Scan(&m.DID, (*utcTime)(&m.JoinedAt), &m.LeftAt, &m.Unread); err != nil {
					return err
				}
				if m.LeftAt != nil {
					left := m.LeftAt.UTC()
					m.LeftAt = &left
				}
				o.Members = append(o.Members, m)
				return nil
			}))
			b.Queue(overviewEpochsSQL, convo).Query(eachRow(func(r pgx.Rows) error {
				var e persistence.EpochSummary
				err := r.Scan(&e.Epoch, &e.Commits, &e.Messages, (*utcTime)(&e.First), (*utcTime)(&e.Last))
				o.ByEpoch = append(o.ByEpoch, e)
				return err
			}))
		})
	})
	if err == nil && !exists {
		err = convoNotFound()
	}
	if err != nil {
		return persistence.Overview{}, err
	}
	return o, nil
}
