package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// integrityPage is the number of conversations per transaction.
const integrityPage = 200

// maxExamples limits the examples of each finding.
const maxExamples = 10

const integrityPageSQL = `SELECT id FROM conversations WHERE id > $1 ORDER BY id LIMIT $2`

// Each statement returns rows of conversation, epoch, seq, count and description.
const (
	duplicateEpochsSQL = `
SELECT m.convo_id, m.epoch, NULL::bigint, 1::bigint, count(*) || ' commits at one epoch'
FROM {commits} m
GROUP BY m.convo_id, m.epoch HAVING count(*) > 1 AND max(m.created_at) >= $2 ORDER BY 1, 2`

	missingEpochsSQL = `
SELECT x.convo_id, x.before + 1, NULL::bigint, x.epoch - x.before - 1, 'no commit at epochs ' || x.before + 1 || ' to ' || x.epoch - 1
FROM (
	SELECT m.convo_id, m.epoch, max(m.created_at) AS at, lag(m.epoch) OVER (PARTITION BY m.convo_id ORDER BY m.epoch) AS before
	FROM {commits} m GROUP BY m.convo_id, m.epoch
) x WHERE x.epoch - x.before > 1 AND x.at >= $2 ORDER BY 1, 2`

	// Deleted messages are not a gap. They are below catbird_trimmed_seq or, because operators may
	// delete messages by age, below the oldest remaining application message. Proposals outlive
	// messages, so they do not count.
	sequenceGapsSQL = `
SELECT * FROM (
	SELECT x.convo_id, NULL::bigint, x.first, x.seq - x.first, 'seq ' || x.first || ' to ' || x.seq - 1 || ' missing'
	FROM (
		SELECT g.convo_id, g.seq, g.at, greatest(g.before, (SELECT c.catbird_trimmed_seq FROM conversations c WHERE c.id = g.convo_id)) + 1 AS first, g.before >= g.oldest AS kept
		FROM (
			SELECT m.convo_id, m.seq, max(m.created_at) AS at, lag(m.seq) OVER w AS before,
				min(CASE WHEN bool_or(m.expires_by_age) THEN m.seq END) OVER (PARTITION BY m.convo_id) AS oldest
			FROM {log} m WHERE m.seq > 0
			GROUP BY m.convo_id, m.seq WINDOW w AS (PARTITION BY m.convo_id ORDER BY m.seq)
		) g WHERE g.seq > g.before + 1
	) x WHERE x.seq > x.first AND x.kept AND x.at >= $2
	UNION ALL
	SELECT m.convo_id, NULL, m.seq, count(*) - 1, 'seq ' || m.seq || ' is there ' || count(*) || ' times'
	FROM {log} m WHERE m.seq > 0
	GROUP BY m.convo_id, m.seq HAVING count(*) > 1 AND max(m.created_at) >= $2
	UNION ALL
	SELECT m.convo_id, min(m.epoch), NULL, count(*), count(*) || ' rows without a seq'
	FROM {log} m WHERE coalesce(m.seq, 0) <= 0 AND m.created_at >= $2
	GROUP BY m.convo_id
) f ORDER BY 1, 3`

	// The epoch cannot be checked if all commits are deleted, and the seq cannot be checked
	// if all application messages are. The legacy server does not write catbird_seq.
	epochMismatchesSQL = `
SELECT x.id, x.current_epoch, x.seq, 1::bigint, CASE
	WHEN x.current_epoch <> x.top THEN 'current epoch ' || x.current_epoch || ', newest commit at ' || x.top
	ELSE 'current seq ' || x.seq || ', newest row at ' || coalesce(x.newest, 0) END
FROM (
	SELECT c.id, coalesce(c.current_epoch, 0)::bigint AS current_epoch, c.catbird_seq AS seq, {our_seq} AS newest, {old_seq} AS old, c.catbird_trimmed_seq AS trimmed,
		EXISTS (SELECT FROM {log} m WHERE m.convo_id = c.id AND m.expires_by_age) AS kept,
		greatest({our_epoch}, {old_epoch}) AS top,
		greatest(c.updated_at, c.catbird_last_activity, (SELECT max(m.created_at) FROM {log} m WHERE m.convo_id = c.id)) AS at
	FROM conversations c WHERE c.id = ANY($1::text[])
) x WHERE (x.current_epoch <> x.top OR x.seq < x.newest OR (x.kept AND x.seq > greatest(x.newest, x.old, x.trimmed))) AND x.at >= $2 ORDER BY 1`
)

// integrityTexts are the complete statements. Catbird's rows and legacy rows are in separate
// indexes.
var integrityTexts = func() (texts [4]string) {
	rows := func(where string) string {
		part := `SELECT m.convo_id, m.message_type, m.epoch, m.seq, m.created_at,
			m.message_type = 'app' AND m.expires_at IS DISTINCT FROM ` + expiresWithCommit + ` AS expires_by_age
			FROM messages m WHERE m.convo_id = ANY($1::text[]) AND `
		return "(" + part + "m.catbird_v IS NOT NULL" + where + " UNION ALL " + part + "m.catbird_v IS NULL" + where + ")"
	}
	for i, text := range []string{duplicateEpochsSQL, missingEpochsSQL, sequenceGapsSQL, epochMismatchesSQL} {
		texts[i] = fill(text, "log", rows(""), "commits", rows(" AND m.message_type = 'commit'"),
			"our_seq", maxSeq, "old_seq", maxLegacySeq, "our_epoch", maxEpoch, "old_epoch", maxLegacyEpoch)
	}
	return texts
}()

// Integrity checks all conversations, integrityPage at a time. It reads each
// conversation in one snapshot and locks none.
func (s *Store) Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error) {
	var out persistence.Integrity
	for from, more := "", true; more; {
		var ids []string
		err := s.queryRows(ctx, s.main, "list conversations", integrityPageSQL, []any{from, integrityPage},
			func() { ids = nil }, func(r pgx.Rows) error {
				var id string
				err := r.Scan(&id)
				ids = append(ids, id)
				return err
			})
		if err != nil {
			return persistence.Integrity{}, err
		}
		if len(ids) == 0 {
			break
		}
		if err := s.checkConvos(ctx, ids, since, &out); err != nil {
			return persistence.Integrity{}, err
		}
		from, more = ids[len(ids)-1], len(ids) == integrityPage
	}
	return out, nil
}

// checkConvos adds the findings for the conversations ids to out.
func (s *Store) checkConvos(ctx context.Context, ids []string, since time.Time, out *persistence.Integrity) error {
	if since.IsZero() {
		since = time.Unix(0, 0)
	}
	kinds := [...]*persistence.Finding{&out.DuplicateEpochs, &out.MissingEpochs, &out.SequenceGaps, &out.EpochMismatches}
	found := make([]persistence.Finding, len(kinds))
	conn, err := s.main.acquire(ctx)
	if err != nil {
		return fmt.Errorf("check conversations: %w", err)
	}
	defer func() { s.main.release(conn, err) }()
	// Store.pipeline is not used here because its timeout is too short.
	err = sendWithRetry(ctx, conn.Conn(), "check conversations", reads, func(b *pgx.Batch) {
		clear(found)
		queueSnapshot(b, func() {
			b.Queue(fmt.Sprintf("SET LOCAL statement_timeout = %d", integrityTimeout.Milliseconds()))
			b.Queue(transactionTimeoutSQL, "0", true)
			for i := range kinds {
				f := &found[i]
				b.Queue(integrityTexts[i], ids, since).Query(eachRow(func(r pgx.Rows) error {
					var e persistence.Example
					var n int64
					if err := r.Scan(&e.Convo, &e.Epoch, &e.Seq, &n, &e.Detail); err != nil {
						return err
					}
					f.Count += n
					f.Examples = append(f.Examples, e)
					return nil
				}))
			}
		})
	})
	if err != nil {
		return err
	}
	for i, to := range kinds {
		to.Count += found[i].Count
		room := max(0, maxExamples-len(to.Examples))
		to.Examples = append(to.Examples, found[i].Examples[:min(room, len(found[i].Examples))]...)
	}
	return nil
}

// integrityTimeout limits each statement.
const integrityTimeout = 2 * time.Minute
