package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	// sentRows are the rows of a [persistence.SentRange]. Catbird's rows and legacy rows are in separate indexes.
	sentRows = `(
	SELECT * FROM messages WHERE convo_id = @convo AND catbird_v IS NOT NULL AND seq >= @from AND seq < @to AND sender_did = @sender
	UNION ALL
	SELECT * FROM messages WHERE convo_id = @convo AND catbird_v IS NULL AND coalesce(seq, 0) >= @from AND coalesce(seq, 0) < @to AND sender_did = @sender
)`

	sentMessagesSQL = `
SELECT ` + erasableColumns + `
FROM ` + sentRows + ` m WHERE m.message_type = 'app' AND m.expires_at IS DISTINCT FROM ` + tombstoneExpiry

	anonymizeTombstonesSQL = `
UPDATE messages SET sender_did = '', catbird_report_tag = NULL
WHERE id = ANY(ARRAY(SELECT m.id FROM ` + sentRows + ` m WHERE m.expires_at = ` + tombstoneExpiry + `))`
)

func sentRangeArgs(r persistence.SentRange) pgx.NamedArgs {
	return pgx.NamedArgs{"convo": r.Convo, "sender": r.Sender, "from": r.From, "to": r.To, "prefix": persistence.PrefixSize}
}

// EraseMessages turns a member's messages into tombstones, and then removes their sender.
func (s *Store) EraseMessages(ctx context.Context, r persistence.SentRange) error {
	st, err := s.requirePrepared()
	if err != nil {
		return err
	}
	err = s.transaction(ctx, "erase messages", func(ctx context.Context, conn *pgx.Conn) error {
		e := &erasure{conn: conn, convos: []string{r.Convo}, legacy: st.legacy}
		if err := e.begin(ctx, func(b *pgx.Batch) { b.Queue(sentMessagesSQL, sentRangeArgs(r)).Query(collectInto(&e.rows)) }); err != nil {
			return &uncommittedError{reads, err}
		}
		if e.rows = persistence.WithoutProposals(e.rows); len(e.rows) == 0 {
			return nil
		}
		return e.commit(ctx)
	})
	if err != nil {
		return err
	}
	return s.pipeline(ctx, s.main, "anonymize tombstones", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, []string{r.Convo})
		b.Queue(anonymizeTombstonesSQL, sentRangeArgs(r))
	})
}
