package postgres

import (
	"context"
	"errors"
	"strconv"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// maxMarkDistance limits the rows of the log that a batch reads for one mark.
const maxMarkDistance = 2048

// markBatchSQL stores the marks of many members. It never waits for a lock, so it cannot deadlock, and no
// conversation can delay the marks of others. It writes a member's row only if the row is unlocked and
// still the version from which the new value was computed.
//
// It returns the seq of each mark that it has stored, and 0 for each that has no effect. All other marks
// have no row in the result.
var markBatchSQL = fill(`
WITH mark AS MATERIALIZED (
	SELECT u.n, x.* FROM (SELECT unnest($1::int[]) AS n, unnest($2::text[]) AS convo, unnest($3::text[]) AS did, unnest($4::bigint[]) AS seq) u
	CROSS JOIN LATERAL (
		SELECT m.ctid AS at, m.xmin AS version, least(u.seq, c.catbird_seq) AS seq, coalesce(m.catbird_read, 0) AS read, {others} AS others
		FROM conversations c JOIN members m ON m.convo_id = u.convo AND m.member_did = u.did
		WHERE c.id = u.convo AND m.left_at IS NULL AND NOT {by_member} AND abs(least(u.seq, c.catbird_seq) - c.catbird_folded_seq) <= {distance}
		OFFSET 0
	) x
), raised AS (
	UPDATE members m SET catbird_read = k.others, catbird_read_count = k.others, catbird_read_seq = k.seq FROM mark k
	WHERE m.ctid = k.at AND k.others > k.read
		AND (SELECT true FROM members l WHERE l.ctid = k.at AND l.xmin = k.version FOR NO KEY UPDATE SKIP LOCKED)
	RETURNING k.n, k.seq
)
SELECT n, seq FROM raised UNION ALL SELECT n, 0 FROM mark WHERE others <= read`,
	"others", othersUpTo("u.seq", "u.did", "m.catbird_own"), "by_member", legacyMayWrite, "distance", strconv.Itoa(maxMarkDistance))

// errMarkSkipped is the result of a mark that its batch has left out.
var errMarkSkipped = errors.New("the mark needs its own transaction")

// MarkRead marks messages up to seq as read. Concurrent calls share a transaction.
func (s *Store) MarkRead(ctx context.Context, convo, caller string, seq int64) (marked int64, err error) {
	if !s.cfg.LegacyServer {
		if marked, err = s.marks.MarkRead(ctx, convo, caller, seq); !errors.Is(err, errMarkSkipped) {
			return marked, err
		}
	}
	return s.markAlone(ctx, convo, caller, seq)
}

func (s *Store) writeMarks(ctx context.Context, marks []*persistence.ReadMark) error {
	numbers, convos, dids, seqs := make([]int32, len(marks)), make([]string, len(marks)), make([]string, len(marks)), make([]int64, len(marks))
	for i, m := range marks {
		numbers[i], convos[i], dids[i], seqs[i] = int32(i), m.Convo, m.Caller, m.Seq
	}
	err := s.pipeline(ctx, s.main, "mark messages as read", changes, func(b *pgx.Batch) {
		for _, m := range marks {
			m.Marked, m.Err = 0, errMarkSkipped
		}
		var n int32
		var marked int64
		b.Queue(markBatchSQL, numbers, convos, dids, seqs).Query(eachRow(func(r pgx.Rows) error {
			if err := r.Scan(&n, &marked); err != nil {
				return err
			}
			marks[n].Marked, marks[n].Err = marked, nil
			return nil
		}))
	})
	if err != nil && !isUnavailable(err) { // one mark may be the cause
		return errMarkSkipped
	}
	return err
}

// readPositionSQL returns whether the caller is an active member and has unread messages, and the end of the log.
const readPositionSQL = `
SELECT m.member_did IS NOT NULL, m.member_did IS NOT NULL AND ` + memberUnread + ` > 0, ` + currentSeq + `
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2 AND m.left_at IS NULL WHERE c.id = $1`

// markAlone stores any mark, or returns why it is refused. It waits for the lock on the member's row.
func (s *Store) markAlone(ctx context.Context, convo, caller string, seq int64) (marked int64, err error) {
	found, err := selectAll[struct {
		Member, Unread bool
		LastSeq        int64
	}](ctx, s, "read the unread count", reads, readPositionSQL, convo, caller)
	switch {
	case err != nil:
		return 0, err
	case len(found) == 0:
		return 0, convoNotFound()
	case !found[0].Member:
		return 0, notMember()
	case !found[0].Unread:
		return 0, nil
	}
	seq = min(seq, found[0].LastSeq)
	if raised, err := s.raiseRead(ctx, convo, caller, seq); !raised || err != nil {
		return 0, err
	}
	return seq, nil
}
