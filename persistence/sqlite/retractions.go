package sqlite

import (
	"context"
	"maps"
	"slices"
	"time"

	"catbird/persistence"
)

const (
	selectRetractions = `SELECT member_did FROM members WHERE convo_id = ?1 AND catbird_retracted_at <= ?2 AND left_at IS NULL`
	forgetRetractions = `UPDATE members SET catbird_retracted_at = NULL WHERE convo_id = ?1 AND catbird_retracted_at <= ?2`
)

var markRetracted = `UPDATE members AS m SET catbird_retracted_at = ?6 FROM conversations c
	WHERE c.id = ?1 AND m.convo_id = ?1 AND m.member_did IN (SELECT value FROM json_each(?2)) AND NOT ` + memberAsked + `
		AND (NOT ` + memberMuted + ` OR m.member_did IN (SELECT value FROM json_each(?3)) AND ` + exceptsMentions + `)
		AND (m.catbird_retracted_at IS NOT NULL OR EXISTS (SELECT 1 FROM messages g
			WHERE g.id IN (SELECT value FROM json_each(?4)) AND g.catbird_silent IS NULL AND +g.created_at <= ?5))`

// retract marks the members in unread whose notification may show one of rows. It must run before the rows become
// tombstones, because it ignores silent rows, and tombstones are silent.
func retract(c *conn, d persistence.Deletion, rows []persistence.Erasable, unread map[string]int64) error {
	if d.NotifiedBefore.IsZero() || len(unread) == 0 {
		return nil
	}
	ids := make([]string, len(rows))
	for i, row := range rows {
		ids[i] = row.ID
	}
	_, err := c.exec(markRetracted, d.Convo, jsonList(slices.Collect(maps.Keys(unread))), jsonList(d.Mentioned), jsonList(ids),
		micros(d.NotifiedBefore), micros(time.Now()))
	return err
}

// TakeRetractions returns and forgets the members whose notification may show a deleted message.
func (s *Store) TakeRetractions(ctx context.Context, convo string, age time.Duration) (dids []string, err error) {
	err = s.write(ctx, "take retractions", func(c *conn) (err error) {
		until := micros(time.Now().Add(-age))
		if dids, err = selectAll(c, oneField[string], selectRetractions, convo, until); err == nil {
			_, err = c.exec(forgetRetractions, convo, until)
		}
		return err
	})
	return dids, err
}
