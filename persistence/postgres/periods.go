package postgres

import (
	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// A member's row describes its latest period of membership. When a former member is added again,
// the trigger catbird_keep_period copies that period to catbird_periods.

// periodsSQL returns all periods of the reader $2 in the conversation $1. h is the row of headSQL.
const periodsSQL = `
SELECT h.first, h.last, h.joined_at, h.left_at FROM h
UNION ALL
SELECT e.from_seq, e.to_seq, e.joined_at, e.left_at FROM catbird_periods e WHERE e.convo_id = $1 AND e.member_did = $2`

// insertPeriodsSQL stores the periods that the trigger cannot see, because the member left and
// joined again in one batch. It must run before the member's row changes.
const insertPeriodsSQL = `
INSERT INTO catbird_periods (convo_id, member_did, from_seq, to_seq, joined_at, left_at)
SELECT c.id, j.did, CASE WHEN j.joined THEN j.joined_seq ELSE coalesce(m.catbird_joined_seq, 0) END, j.left_seq,
	CASE WHEN j.joined THEN j.at ELSE m.joined_at END, j.at
FROM unnest(@convos::text[], @dids::text[], @joined::boolean[], @joined_seqs::bigint[], @left_seqs::bigint[], @times::timestamptz[])
	j (convo, did, joined, joined_seq, left_seq, at)
JOIN conversations c ON c.id = j.convo AND ` + convoWritten + `
LEFT JOIN LATERAL (SELECT * FROM members m WHERE m.convo_id = j.convo AND m.member_did = j.did OFFSET 0) m ON true
ON CONFLICT DO NOTHING`

func queuePeriods(b *pgx.Batch, writes []*write) {
	var c memberColumns
	var joined []bool
	for _, w := range writes {
		for _, m := range w.batch.Superseded {
			c.add(w.batch.Convo, m)
			joined = append(joined, m.Joined)
		}
	}
	if len(joined) > 0 {
		b.Queue(insertPeriodsSQL, pgx.NamedArgs{
			"convos": c.convo, "dids": c.did, "joined": joined, "joined_seqs": c.joinedSeq, "left_seqs": c.leftSeq, "times": c.at,
		})
	}
}

// newPeriods converts rows of first seq, last seq, and 1 if the period is open.
func newPeriods(rows [][]int64) []persistence.Period {
	periods := make([]persistence.Period, len(rows))
	for i, r := range rows {
		periods[i] = persistence.Period{From: r[0], To: r[1], Open: r[2] == 1}
	}
	return periods
}
