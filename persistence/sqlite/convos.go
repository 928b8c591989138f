package sqlite

import (
	"context"
	"database/sql"
	"encoding/base64"
	"encoding/json"

	"catbird/conversation"
	"catbird/persistence"
)

// cursor is the position after a page of conversations. No is the highest catbird_no at the time
// the first page was read. Later pages ignore newer rows, so that the order does not change.
type cursor struct {
	No     int64  `json:"n"`
	Active int64  `json:"a"`
	ID     string `json:"i"`
}

func (cur cursor) String() string {
	b, err := json.Marshal(cur)
	if err != nil {
		panic("sqlite: cannot encode a cursor: " + err.Error())
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

func parseCursor(s string) (cur cursor, err error) {
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err == nil {
		err = json.Unmarshal(b, &cur)
	}
	if err != nil || cur.ID == "" || cur.No < 0 {
		return cursor{}, conversation.NewError(conversation.InvalidCursor, "cursor: was not returned by this service")
	}
	return cur, nil
}

// Convos returns a page of the caller's active conversations.
func (s *Store) Convos(ctx context.Context, q persistence.ConvosQuery) (persistence.ConvosPage, error) {
	var p persistence.ConvosPage
	err := s.snapshot(ctx, "read conversations", func(c *conn) (err error) {
		p, err = s.convosPage(c, q)
		return err
	})
	if err != nil {
		return persistence.ConvosPage{}, err
	}
	return p, nil
}

func (s *Store) convosPage(c *conn, q persistence.ConvosQuery) (persistence.ConvosPage, error) {
	if q.Convo != "" {
		return s.oneConvoPage(c, q)
	}
	if q.IDs != nil {
		return s.chosenConvosPage(c, q)
	}
	var after cursor
	var err error
	q.Limit = max(q.Limit, 1)
	if q.Cursor == "" {
		err = c.row(`SELECT coalesce(max(catbird_no), 0) FROM messages`).scan(&after.No)
	} else {
		after, err = parseCursor(q.Cursor)
	}
	if err != nil {
		return persistence.ConvosPage{}, err
	}
	found, err := listConvos(c, q, after)
	if err != nil {
		return persistence.ConvosPage{}, err
	}
	var p persistence.ConvosPage
	if len(found) > q.Limit {
		found = found[:q.Limit]
		p.Cursor = found[len(found)-1].String()
	}
	p.Convos, err = s.convoViews(c, q.Caller, found, !q.NoMembers)
	return p, err
}

// oneConvoPage returns a page with the conversation q.Convo if it matches q, or an empty page.
func (s *Store) oneConvoPage(c *conn, q persistence.ConvosQuery) (p persistence.ConvosPage, err error) {
	found, err := c.row(`SELECT 1 FROM members m WHERE member_did = ?1 AND convo_id = ?2 AND left_at IS NULL AND catbird_invited IS NOT ?3
		AND NOT `+hiddenFromCaller, q.Caller, q.Convo, q.Accepted).found(new(int))
	if found {
		p.Convos, err = s.convoViews(c, q.Caller, []cursor{{ID: q.Convo}}, !q.NoMembers)
	}
	return p, err
}

// chosenConvosPage returns a page with those of the conversations q.IDs that match q.
func (s *Store) chosenConvosPage(c *conn, q persistence.ConvosQuery) (p persistence.ConvosPage, err error) {
	for _, q.Convo = range q.IDs {
		one, err := s.oneConvoPage(c, q)
		if err != nil {
			return p, err
		}
		p.Convos = append(p.Convos, one.Convos...)
	}
	return p, nil
}

// listConvos returns the cursor of each conversation on the page, and of the next one if
// there is one.
func listConvos(c *conn, q persistence.ConvosQuery, after cursor) ([]cursor, error) {
	return selectAll(c, func(cur *cursor) []any {
		cur.No = after.No
		return []any{&cur.ID, &cur.Active}
	}, `WITH mine AS MATERIALIZED (
			SELECT c.id, CASE WHEN c.catbird_last_no <= ?2 THEN c.catbird_last_activity ELSE coalesce(
				(SELECT t.created_at FROM messages t WHERE t.convo_id = c.id AND t.catbird_no <= ?2 AND t.catbird_silent IS NULL ORDER BY t.seq DESC LIMIT 1),
				c.created_at) END AS active
			FROM members m JOIN conversations c ON c.id = m.convo_id
			WHERE m.member_did = ?1 AND m.left_at IS NULL AND m.catbird_invited IS NOT ?6 AND NOT `+hiddenFromCaller+`)
		SELECT id, active FROM mine WHERE ?3 = '' OR (active, id) < (?4, ?3) ORDER BY active DESC, id DESC LIMIT ?5`,
		q.Caller, after.No, after.ID, after.Active, q.Limit+1, q.Accepted)
}

// Convo returns a conversation to an active member.
func (s *Store) Convo(ctx context.Context, convo, caller string) (persistence.ConvoView, error) {
	var v []persistence.ConvoView
	err := s.snapshot(ctx, "read conversation", func(c *conn) (err error) {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		if err := checkVisible(c, convo, caller, notMember); err != nil {
			return err
		}
		v, err = s.convoViews(c, caller, []cursor{{ID: convo}}, true)
		return err
	})
	if err != nil {
		return persistence.ConvoView{}, err
	}
	return v[0], nil
}

// convoViews returns conversations as caller, an active member, sees them, with or without
// the list of members. It omits a last message from before the caller joined.
func (s *Store) convoViews(c *conn, caller string, cursors []cursor, members bool) ([]persistence.ConvoView, error) {
	out := make([]persistence.ConvoView, 0, len(cursors))
	for _, cur := range cursors {
		v := persistence.ConvoView{ID: cur.ID}
		var created int64
		var last, lastEntry, archived, timer, deletion sql.NullInt64
		err := c.row(`
			SELECT c.group_id, c.creator_did, c.current_epoch, c.catbird_cipher_suite, c.created_at,
				CASE WHEN m.catbird_joined_seq IS NULL OR c.catbird_last_message_at >= m.joined_at THEN c.catbird_last_message_at END,
				c.catbird_name, c.catbird_description, c.catbird_seq, `+shownUnread+`,
				EXISTS (SELECT 1 FROM welcome_messages w WHERE w.convo_id = c.id AND w.recipient_did = ?2 AND w.consumed = 0),
				m.catbird_invited, c.catbird_replaced_by, c.catbird_replaces,
				CASE WHEN c.catbird_seq = c.catbird_silent_seq THEN c.catbird_silent_at WHEN c.catbird_seq > 0 THEN c.catbird_last_activity END,
				c.catbird_protected, coalesce(c.catbird_direct, ''), `+memberMuted+`, `+exceptsMentions+`, m.catbird_archived_at,
				(SELECT max(n.created_at) FROM catbird_notices n WHERE n.convo_id = c.id AND n.kind = 'timer'),
				(SELECT max(n.created_at) FROM catbird_notices n WHERE n.convo_id = c.id AND n.late)
			FROM conversations c JOIN members m ON m.convo_id = c.id AND m.member_did = ?2
			WHERE c.id = ?1`, cur.ID, caller).
			scan(&v.GroupID, &v.Creator, &v.Epoch, &v.CipherSuite, &created, &last, &v.Name, &v.Description, &v.LastSeq, &v.Unread, &v.WelcomePending,
				&v.Invited, &v.ReplacedBy, &v.Replaces, &lastEntry, &v.Protected, &v.Direct, &v.Muted, &v.ExceptMentions, &archived, &timer, &deletion)
		if err != nil {
			return nil, err
		}
		v.CreatedAt, v.LastMessageAt, v.LastEntryAt = fromMicros(created), fromNullMicros(last), fromNullMicros(lastEntry)
		v.ArchivedAt, v.TimerAt, v.LateDeletionAt = fromNullMicros(archived), fromNullMicros(timer), fromNullMicros(deletion)
		if members {
			if v.Members, err = memberViews(c, cur.ID); err != nil {
				return nil, err
			}
			if err = c.row(rosterState, cur.ID, s.instance).scan(&v.RosterState); err != nil {
				return nil, err
			}
		}
		out = append(out, v)
	}
	return out, nil
}

func memberViews(c *conn, convo string) ([]persistence.MemberView, error) {
	return selectAll(c, func(m *persistence.MemberView) []any { return []any{&m.DID, (*storedTime)(&m.JoinedAt), &m.AddedBy} },
		`SELECT member_did, joined_at, catbird_added_by FROM members WHERE convo_id = ?1 AND left_at IS NULL ORDER BY joined_at, member_did`, convo)
}

// Memberships returns the memberships of the given accounts.
func (s *Store) Memberships(ctx context.Context, dids, convos []string) ([]persistence.Membership, error) {
	text, args := activeMemberships, []any{jsonList(dids)}
	if convos != nil {
		text, args = someMemberships, append(args, jsonList(convos))
	}
	return queryAll(ctx, s, "read memberships", func(m *persistence.Membership) []any {
		return []any{&m.DID, &m.Convo, &m.Epoch, &m.Seq, &m.Rev, &m.Ended, &m.Invited, &m.Protected}
	}, text, args...)
}

// Each form has its own statement, because each needs another index.
var (
	activeMemberships = selectMemberships("m.left_at IS NULL")
	someMemberships   = selectMemberships("m.convo_id IN (SELECT value FROM json_each(?2))")
)

func selectMemberships(where string) string {
	return `
		SELECT m.member_did, c.id,
			CASE WHEN m.left_at IS NULL THEN c.current_epoch ELSE coalesce(
				(SELECT epoch FROM messages WHERE convo_id = c.id AND seq <= m.catbird_left_seq ORDER BY seq DESC LIMIT 1), 0) END,
			coalesce(m.catbird_left_seq, c.catbird_seq), c.catbird_rev, m.left_at IS NOT NULL, m.catbird_invited, c.catbird_protected
		FROM members m CROSS JOIN conversations c ON c.id = m.convo_id
		WHERE m.member_did IN (SELECT value FROM json_each(?1)) AND ` + where + ` AND NOT ` + hiddenFromMember
}
