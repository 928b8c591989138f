package sqlite

import (
	"context"

	"catbird/persistence"
)

// Overview returns one conversation for operators.
func (s *Store) Overview(ctx context.Context, convo string) (persistence.Overview, error) {
	o := persistence.Overview{ID: convo}
	err := s.snapshot(ctx, "read overview", func(c *conn) error {
		var created int64
		l, found, err := load(c, convo)
		if err != nil {
			return err
		}
		if !found {
			return convoNotFound()
		}
		o.Epoch, o.Seq, o.Creator = l.state.Epoch, l.state.Seq, l.state.Creator
		if err := c.row(`SELECT created_at FROM conversations WHERE id = ?1`, convo).scan(&created); err != nil {
			return err
		}
		o.CreatedAt = fromMicros(created)
		if o.Members, err = overviewMembers(c, convo); err != nil {
			return err
		}
		o.ByEpoch, err = epochSummaries(c, convo)
		return err
	})
	if err != nil {
		return persistence.Overview{}, err
	}
	return o, nil
}

func overviewMembers(c *conn, convo string) ([]persistence.OverviewMember, error) {
	return selectAll(c, func(m *persistence.OverviewMember) []any {
		return []any{&m.DID, (*storedTime)(&m.JoinedAt), optionalTime{&m.LeftAt}, &m.Unread}
	}, `SELECT m.member_did, m.joined_at, m.left_at, CASE WHEN m.left_at IS NULL THEN `+shownUnread+` ELSE 0 END
		FROM members m JOIN conversations c ON c.id = m.convo_id WHERE m.convo_id = ?1 ORDER BY m.joined_at, m.member_did`, convo)
}

func epochSummaries(c *conn, convo string) ([]persistence.EpochSummary, error) {
	return selectAll(c, func(e *persistence.EpochSummary) []any {
		return []any{&e.Epoch, &e.Commits, &e.Messages, (*storedTime)(&e.First), (*storedTime)(&e.Last)}
	}, `SELECT epoch, count(*) FILTER (WHERE message_type = 'commit'), count(*) FILTER (WHERE message_type <> 'commit'),
			min(created_at), max(created_at)
		FROM messages WHERE convo_id = ?1 GROUP BY epoch ORDER BY epoch`, convo)
}
