package postgres

import (
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// loadedConvo holds the rows that were read for a conversation.
type loadedConvo struct {
	state conversation.State
	// row is the version in the row. If the log is ahead of it, state has the epoch and seq of the
	// log.
	row        conversation.Version
	rev        int64
	unreadSeq  int64             // the seq up to which unread counts are complete
	owner      persistence.Owner // zero if no live session has claimed it
	byMember   bool              // whether unread messages are counted by member, for the legacy server
	legacyRows bool              // whether the log may contain rows of the legacy server
}

// stateSQL may report a member as invited who has accepted by sending; see memberInvited.
const stateSQL = `
SELECT c.id, coalesce(c.creator_did, ''), coalesce(c.current_epoch, 0)::bigint, coalesce(c.catbird_seq, 0), coalesce(c.catbird_fence, 0),
	coalesce(c.catbird_rev, 0), coalesce(c.catbird_folded_seq, 0), c.catbird_mls IS TRUE, ` + legacyMayWrite + `, ` + legacyRows + `,
	coalesce(s.id, ''), coalesce(s.node, ''), coalesce(s.address, ''),
	{epoch}, {seq}, coalesce(c.catbird_replaced_by, ''), c.catbird_protected IS TRUE, coalesce(c.catbird_direct, ''),
	m.dids, m.joined, m.invited
FROM unnest($1::text[]) u (id)
CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = u.id OFFSET 0) c
CROSS JOIN LATERAL (SELECT array_agg(m.member_did) AS dids, array_agg(coalesce(m.joined_at, 'epoch')) AS joined,
	array_agg(m.catbird_invited IS TRUE) AS invited
	FROM members m WHERE m.convo_id = u.id AND m.left_at IS NULL) m
LEFT JOIN catbird_sessions s ON s.id = c.catbird_claim AND NOT s.ended`

// stateByLogSQL reads the epoch and seq from the log if it is ahead of the row.
// stateByRowSQL reads only the row.
var (
	stateByLogSQL = fill(stateSQL, "epoch", currentEpoch, "seq", currentSeq)
	stateByRowSQL = fill(stateSQL, "epoch", "coalesce(c.current_epoch, 0)::bigint", "seq", "coalesce(c.catbird_seq, 0)")
)

// legacyMLSSQL finds messages of the legacy server that may be MLS messages, and returns enough of
// each to parse its header. For messages that Catbird wrote, catbird_mls already records this.
const legacyMLSSQL = `
SELECT u.id, g.prefix FROM unnest($1::text[]) u (id)
CROSS JOIN LATERAL (
	SELECT substring(m.ciphertext from 1 for 4096) AS prefix FROM messages m
	WHERE m.convo_id = u.id AND m.catbird_v IS NULL AND ` + mlsPrefix + `
		AND (SELECT c.catbird_mls IS NOT TRUE AND ` + legacyRows + ` FROM conversations c WHERE c.id = u.id)
	LIMIT 16
) g`

// queueState queues a variant of stateSQL. It fills the returned map when the batch runs.
func queueState(b *pgx.Batch, sql string, ids []string) map[string]*loadedConvo {
	found := make(map[string]*loadedConvo, len(ids))
	b.Queue(sql, ids).Query(eachRow(func(rows pgx.Rows) error {
		l := &loadedConvo{}
		var id string
		var dids []string
		var joined []time.Time
		var invited []bool
		err := rows.Scan(&id, &l.state.Creator, &l.row.Epoch, &l.row.Seq, &l.row.Fence, &l.rev, &l.unreadSeq, &l.state.MLS, &l.byMember, &l.legacyRows,
			&l.owner.Session, &l.owner.Node, &l.owner.Address, &l.state.Epoch, &l.state.Seq, &l.state.ReplacedBy, &l.state.Protected,
			(*string)(&l.state.Direct), &dids, &joined, &invited)
		if err != nil {
			return err
		}
		if l.owner.Session != "" {
			l.owner.Fence = l.row.Fence
		}
		members := make([]conversation.Member, len(dids))
		for i, did := range dids {
			members[i] = conversation.Member{DID: did, JoinedAt: joined[i], Invited: invited[i]}
		}
		l.state.Members = conversation.NewMembers(members...)
		found[id] = l
		return nil
	}))
	return found
}

// queueLoad is like queueState, but also looks for MLS messages of the legacy server.
func queueLoad(b *pgx.Batch, sql string, ids []string) map[string]*loadedConvo {
	found := queueState(b, sql, ids)
	b.Queue(legacyMLSSQL, ids).Query(eachRow(func(rows pgx.Rows) error {
		var id string
		var prefix []byte
		if err := rows.Scan(&id, &prefix); err != nil {
			return err
		}
		if _, ok := conversation.ParseHeader(prefix); ok && found[id] != nil {
			found[id].state.MLS = true
		}
		return nil
	}))
	return found
}
