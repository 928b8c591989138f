package postgres

import (
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// loadedConvo holds the rows that a transaction has read for a locked conversation.
type loadedConvo struct {
	state conversation.State
	// row is the version in the row. If the log is ahead of it, state has the epoch and seq of the
	// log.
	row        conversation.Version
	unreadSeq  int64  // the seq up to which unread counts are complete
	claim      string // the session in the row, "" for none
	ownerAlive bool   // that session has not ended
	owner      persistence.Owner
	mls        bool
	byMember   bool     // whether unread messages are counted by member, for the legacy server
	prefixes   [][]byte // of legacy messages that may be MLS messages
	members    []conversation.Member
}

const stateSQL = `
SELECT c.id, coalesce(c.creator_did, ''), coalesce(c.current_epoch, 0)::bigint, coalesce(c.catbird_seq, 0),
	coalesce(c.catbird_fence, 0), coalesce(c.catbird_folded_seq, 0), c.catbird_mls IS TRUE, c.catbird_messages IS NULL,
	coalesce(c.catbird_claim, ''), s.id IS NOT NULL AND NOT s.ended, coalesce(s.node, ''), coalesce(s.address, ''),
	{epoch}, {seq}, coalesce(c.catbird_replaced_by, ''), c.catbird_protected IS TRUE, coalesce(c.catbird_direct, '')
FROM unnest($1::text[]) u (id)
CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = u.id OFFSET 0) c
LEFT JOIN catbird_sessions s ON s.id = c.catbird_claim`

// stateByLogSQL reads the epoch and seq from the log if it is ahead of the row.
// stateByRowSQL reads the row, which the transaction has just updated.
var (
	stateByLogSQL = fill(stateSQL, "epoch", currentEpoch, "seq", currentSeq)
	stateByRowSQL = fill(stateSQL, "epoch", "coalesce(c.current_epoch, 0)::bigint", "seq", "coalesce(c.catbird_seq, 0)")
)

// activeMembersSQL may report a member as invited who has accepted by sending; see memberInvited.
const activeMembersSQL = `
SELECT u.id, m.dids, m.joined, m.invited FROM unnest($1::text[]) u (id)
CROSS JOIN LATERAL (SELECT array_agg(m.member_did) AS dids, array_agg(coalesce(m.joined_at, 'epoch')) AS joined,
	array_agg(m.catbird_invited IS TRUE) AS invited
	FROM members m WHERE m.convo_id = u.id AND m.left_at IS NULL) m
WHERE m.dids IS NOT NULL`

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

// queueLoad queues the statements that load conversations. They fill the returned map
// when the batch runs.
func queueLoad(b *pgx.Batch, sql string, ids []string) map[string]*loadedConvo {
	found := make(map[string]*loadedConvo, len(ids))
	b.Queue(sql, ids).Query(eachRow(func(rows pgx.Rows) error {
		l := &loadedConvo{}
		var id string
		err := rows.Scan(&id, &l.state.Creator, &l.row.Epoch, &l.row.Seq, &l.row.Fence, &l.unreadSeq, &l.mls, &l.byMember,
			&l.claim, &l.ownerAlive, &l.owner.Node, &l.owner.Address, &l.state.Epoch, &l.state.Seq, &l.state.ReplacedBy, &l.state.Protected,
			(*string)(&l.state.Direct))
		l.owner.Session, l.owner.Fence = l.claim, l.row.Fence
		found[id] = l
		return err
	}))
	b.Queue(activeMembersSQL, ids).Query(eachRow(func(rows pgx.Rows) error {
		var id string
		var dids []string
		var joined []time.Time
		var invited []bool
		if err := rows.Scan(&id, &dids, &joined, &invited); err != nil {
			return err
		}
		if l := found[id]; l != nil {
			for i, did := range dids {
				l.members = append(l.members, conversation.Member{DID: did, JoinedAt: joined[i], Invited: invited[i]})
			}
		}
		return nil
	}))
	b.Queue(legacyMLSSQL, ids).Query(eachRow(func(rows pgx.Rows) error {
		var id string
		var prefix []byte
		if err := rows.Scan(&id, &prefix); err != nil {
			return err
		}
		if l := found[id]; l != nil {
			l.prefixes = append(l.prefixes, prefix)
		}
		return nil
	}))
	return found
}

// finish completes l.state from the rows that were read.
func (l *loadedConvo) finish() {
	l.state.Members = conversation.NewMembers(l.members...)
	l.state.MLS = l.mls
	for _, prefix := range l.prefixes {
		if _, ok := conversation.ParseHeader(prefix); ok {
			l.state.MLS = true
		}
	}
	l.members, l.prefixes = nil, nil
}
