package postgres

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
	"catbird/persistence"
)

// viewSQL is a conversation as a member sees it: c is its row, and m the row of the member. It
// includes all active members, or none. It omits a last message from before the member joined.
// welcomes selects the member's rows w of welcome_messages. It uses placeholders instead of columns
// of m, so that PostgreSQL reads the pending welcomes in one scan.
func (sch schema) viewSQL(members bool, welcomes string) string {
	group, suite := "''", "coalesce(c.catbird_cipher_suite, '')"
	if sch.hasText("conversations", "group_id") {
		group = "coalesce(c.group_id, '')"
	}
	if sch.hasText("conversations", "cipher_suite") {
		suite = "coalesce(c.catbird_cipher_suite, c.cipher_suite, '')"
	}
	lists := "NULL"
	if members {
		lists = `(SELECT ROW(array_agg(a.member_did), array_agg(coalesce(a.joined_at, 'epoch')), array_agg(coalesce(a.catbird_added_by, '')), ` + rosterState + `)
		FROM members a WHERE a.convo_id = c.id AND a.left_at IS NULL)`
	}
	lastMessage := fill(`CASE WHEN {legacy_may_write} THEN greatest(c.catbird_last_message_at, {newest}) ELSE c.catbird_last_message_at END`,
		"legacy_may_write", legacyMayWrite, "newest", newestLegacyMessage)
	return fill(`
	c.id, {group}, coalesce(c.creator_did, ''), {current_epoch}, {suite}, coalesce(c.created_at, 'epoch'),
	CASE WHEN m.catbird_joined_seq IS NULL OR {last_message} >= m.joined_at THEN {last_message} END,
	greatest({last_seq}, 0), greatest({unread}, 0),
	c.id IN (SELECT w.convo_id FROM welcome_messages w WHERE {welcomes} AND w.consumed IS NOT TRUE),
	coalesce(c.catbird_name, ''), coalesce(c.catbird_description, ''), {lists},
	{invited}, coalesce(c.catbird_replaced_by, ''), coalesce(c.catbird_replaces, ''), {last_entry}, c.catbird_protected IS TRUE,
	coalesce(c.catbird_direct, ''), {muted}, {except_mentions}, m.catbird_archived_at,
	(SELECT max(n.created_at) FROM catbird_notices n WHERE n.convo_id = c.id AND n.kind = 'timer'),
	(SELECT max(n.created_at) FROM catbird_notices n WHERE n.convo_id = c.id AND n.late)`,
		"group", group, "suite", suite, "current_epoch", currentEpoch, "last_message", lastMessage, "last_seq", currentSeq, "unread", shownUnread,
		"welcomes", welcomes, "last_entry", lastEntryAt, "lists", lists, "invited", memberInvited, "muted", memberMuted, "except_mentions", exceptsMentions)
}

// lastEntryAt is the time of the newest row of c. If the log may have rows of the legacy server,
// catbird_last_activity may be that of another row, so the time is known only while the row exists.
const lastEntryAt = `CASE WHEN ` + legacyRows + ` THEN (SELECT g.created_at FROM (
		(SELECT g.seq, g.created_at FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL ORDER BY g.seq DESC LIMIT 1)
		UNION ALL
		(SELECT g.seq, g.created_at FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NULL
			ORDER BY coalesce(g.seq, 0) DESC, g.created_at DESC, g.id DESC LIMIT 1)
	) g WHERE g.seq >= greatest(c.catbird_seq, 1) ORDER BY g.seq DESC, g.created_at DESC LIMIT 1)
	WHEN c.catbird_seq = c.catbird_silent_seq THEN c.catbird_silent_at
	WHEN c.catbird_seq > 0 THEN c.catbird_last_activity END`

// viewRow scans the columns of viewSQL, followed by any extra columns. It is reused for all rows,
// because creating the destinations costs more than scanning.
type viewRow struct {
	view          persistence.ConvoView
	last          pgtype.Timestamptz
	dids, addedBy []string
	joined        []time.Time
	columns       []any
}

func (s *Store) newViewRow(members bool, more ...any) *viewRow {
	r := &viewRow{}
	v := &r.view
	var lists any // nil is not scanned
	if members {
		var state any
		if !s.cfg.LegacyServer { // it changes devices without a record
			state = &v.RosterState
		}
		lists = pgtype.CompositeFields{&r.dids, &r.joined, &r.addedBy, state}
	}
	r.columns = append([]any{
		&v.ID, &v.GroupID, &v.Creator, &v.Epoch, &v.CipherSuite, (*utcTime)(&v.CreatedAt), &r.last,
		&v.LastSeq, &v.Unread, &v.WelcomePending, &v.Name, &v.Description, lists, &v.Invited, &v.ReplacedBy, &v.Replaces,
		(*utcTime)(&v.LastEntryAt), &v.Protected, (*string)(&v.Direct), &v.Muted, &v.ExceptMentions, (*utcTime)(&v.ArchivedAt),
		(*utcTime)(&v.TimerAt), (*utcTime)(&v.LateDeletionAt),
	}, more...)
	return r
}

func (r *viewRow) scan(rows pgx.Row) (persistence.ConvoView, error) {
	if err := rows.Scan(r.columns...); err != nil {
		return persistence.ConvoView{}, err
	}
	v := r.view
	v.GroupID = cmp.Or(v.GroupID, v.ID)
	if r.last.Valid {
		v.LastMessageAt = r.last.Time.UTC()
	}
	if r.dids != nil {
		v.Members = make([]persistence.MemberView, len(r.dids))
	}
	for i, did := range r.dids {
		v.Members[i] = persistence.MemberView{DID: did, JoinedAt: r.joined[i].UTC(), AddedBy: r.addedBy[i]}
	}
	// PostgreSQL would set up a sort for each conversation.
	slices.SortFunc(v.Members, func(a, b persistence.MemberView) int {
		return cmp.Or(a.JoinedAt.Compare(b.JoinedAt), strings.Compare(a.DID, b.DID))
	})
	return v, nil
}

func (sch schema) convoSQL() string {
	return fill(`
SELECT {view}, m.member_did IS NOT NULL
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2 AND m.left_at IS NULL AND {visible}
WHERE c.id = $1`, "visible", memberVisible("$2"), "view", sch.viewSQL(true, "w.convo_id = $1 AND w.recipient_did = $2"))
}

// Convo returns a conversation to an active member.
func (s *Store) Convo(ctx context.Context, convo, caller string) (persistence.ConvoView, error) {
	st, err := s.requirePrepared()
	if err != nil {
		return persistence.ConvoView{}, err
	}
	var v persistence.ConvoView
	var exists, member bool
	row := s.newViewRow(true, &member)
	err = s.queryRows(ctx, s.main, "read a conversation", st.convo, []any{convo, caller},
		func() { exists = false }, func(r pgx.Rows) (err error) {
			exists = true
			v, err = row.scan(r)
			return err
		})
	switch {
	case err != nil:
		return persistence.ConvoView{}, err
	case !exists:
		return persistence.ConvoView{}, convoNotFound()
	case !member:
		return persistence.ConvoView{}, notMember()
	}
	return v, nil
}

// convosByIDSQL returns those of the given conversations in which the caller is an active member,
// in the given order.
func (sch schema) convosByIDSQL(members bool) string {
	return fill(`
SELECT {view} FROM unnest(@ids::text[]) WITH ORDINALITY u (id, n)
CROSS JOIN LATERAL (SELECT * FROM members m WHERE m.convo_id = u.id AND m.member_did = @caller OFFSET 0) m
CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = u.id OFFSET 0) c
WHERE m.left_at IS NULL AND {visible} AND (@accepted::boolean IS NULL OR @accepted <> {invited})
ORDER BY u.n`, "visible", memberVisible("@caller"),
		"view", sch.viewSQL(members, "w.convo_id = ANY(@ids::text[]) AND w.recipient_did = @caller"), "invited", memberInvited)
}

func (s *Store) convosByID(ctx context.Context, st *statements, q persistence.ConvosQuery, ids []string) (views []persistence.ConvoView, err error) {
	row := s.newViewRow(!q.NoMembers)
	args := pgx.NamedArgs{"ids": ids, "caller": q.Caller, "accepted": q.Accepted}
	err = s.queryRows(ctx, s.main, "read conversations", st.convosByID.of(q), []any{args}, func() { views = nil }, func(r pgx.Rows) error {
		v, err := row.scan(r)
		views = append(views, v)
		return err
	})
	return views, err
}

// firstConvosSQL returns the first page of a member's conversations by activity, newest first. It
// reads the activity from the conversations' rows. If the legacy server may write to a
// conversation, its row may be outdated. Such a conversation gets an activity of infinity, which
// sorts it first and signals the caller to fall back to convoOrderSQL. This keeps the legacy cases out
// of the statement.
func (sch schema) firstConvosSQL(members bool) string {
	return strings.ReplaceAll(fill(`
SELECT {view},
	CASE WHEN c.catbird_messages IS NULL THEN 'infinity' ELSE greatest(c.created_at, c.catbird_last_activity, 'epoch') END AS activity,
	(SELECT pg_current_snapshot()::text), now()
FROM members m CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
WHERE m.member_did = $1 AND m.left_at IS NULL AND {visible} ORDER BY activity DESC, c.id DESC LIMIT $2`,
		"visible", memberVisible("$1"), "view", sch.viewSQL(members, "w.recipient_did = $1")), legacyMayWrite, "false")
}

// convoOrderSQL returns the positions of a member's conversations by (activity, id), descending,
// after a position. It reads all of them, so the store caches the result. Activity is
// evaluated as of the first page's snapshot, so later pages neither repeat nor omit a conversation,
// whatever is written in between, even by transactions that were open at the first page.
//
// On the first page, the row of a conversation contains its activity, unless the legacy server may
// write. On later pages this still holds if the snapshot includes the row, or if the log has no
// newer row. For other conversations, the activity is that of the newest row in the log that the
// snapshot includes. Visibility is determined from the row's xmin. Because xmin is a 32-bit
// transaction ID, the statement extends it to the 64-bit ID nearest to the snapshot. A row that is
// much older than the first page is always included, because its xmin may have wrapped around.
func convoOrderSQL() string {
	seen := `pg_visible_in_snapshot(greatest(snap.top + ((({row}.xmin::text::bigint - snap.top + 2147483648) & 4294967295) - 2147483648), 3)::text::xid8, snap.at)`
	seenRow := func(row string) string {
		return `(` + row + `.created_at < snap.began - interval '1 hour' OR ` + fill(seen, "row", row) + `)`
	}
	newest := func(where, order string) string {
		return fill(`(SELECT g.created_at FROM messages g WHERE g.convo_id = c.id AND {where} AND {seen} ORDER BY {order} LIMIT 1)`,
			"where", where, "seen", seenRow("g"), "order", order)
	}
	return fill(`
WITH snap AS MATERIALIZED (
	SELECT s.at, pg_snapshot_xmax(s.at)::text::bigint AS top, coalesce($5::timestamptz, now()) AS began
	FROM (SELECT coalesce($4::text::pg_snapshot, pg_current_snapshot()) AS at) s
), mine AS MATERIALIZED (
	SELECT c.id, greatest(c.created_at, 'epoch',
		CASE WHEN NOT {legacy_may_write} AND ($4::text IS NULL OR {seen_convo}) THEN c.catbird_last_activity ELSE greatest(
			CASE WHEN {seen_convo} OR {seen_newest} IS NOT FALSE THEN c.catbird_last_activity ELSE {newest_ours} END,
			{newest_old}, {newest_old_commit}) END) AS activity
	FROM snap CROSS JOIN members m
	CROSS JOIN LATERAL (SELECT c.xmin, c.* FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
	WHERE m.member_did = $1 AND m.left_at IS NULL AND {visible} AND ($7::boolean IS NULL OR $7 <> {invited})
)
SELECT page.*, snap.at::text, snap.began FROM snap CROSS JOIN (
	SELECT array_agg(p.id) AS ids, array_agg(p.activity) AS activities FROM (
		SELECT * FROM mine WHERE $2::timestamptz IS NULL OR (mine.activity, mine.id) < ($2, $3) ORDER BY activity DESC, id DESC LIMIT $6) p
) page`,
		"visible", memberVisible("$1"), "legacy_may_write", legacyMayWrite, "invited", memberInvited, "seen_convo", fill(seen, "row", "c"),
		"seen_newest", fill(`(SELECT {seen} FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL AND g.catbird_silent IS NULL ORDER BY g.seq DESC LIMIT 1)`,
			"seen", seenRow("g")),
		"newest_ours", newest("g.catbird_v IS NOT NULL AND g.catbird_silent IS NULL", "g.seq DESC"),
		"newest_old", newest("g.catbird_v IS NULL", "coalesce(g.seq, 0) DESC, g.created_at DESC, g.id DESC"),
		"newest_old_commit", newest("g.catbird_v IS NULL AND g.message_type = 'commit'", "g.epoch DESC, g.created_at DESC, g.id DESC"))
}

// cursor is the position after a page of conversations.
type cursor struct {
	Snapshot string `json:"s"` // of the first page
	Began    int64  `json:"t"` // when the first page was read, in microseconds
	Activity int64  `json:"a"` // of the last conversation, in microseconds
	ID       string `json:"i"` // of the last conversation
}

func (p cursor) String() string {
	b, err := json.Marshal(p)
	if err != nil {
		panic("postgres: cannot encode a cursor: " + err.Error()) // cannot happen for strings and numbers
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

var snapshotPattern = regexp.MustCompile(`^[0-9]{1,20}:[0-9]{1,20}:([0-9]{1,20}(,[0-9]{1,20})*)?$`)

const maxCursorBytes = 32 << 10

func parseCursor(s string) (cursor, error) {
	var p cursor
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) > maxCursorBytes {
		return cursor{}, invalidCursor()
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil || p.ID == "" || p.Began <= 0 || !snapshotPattern.MatchString(p.Snapshot) {
		return cursor{}, invalidCursor()
	}
	return p, nil
}

func invalidCursor() error {
	return conversation.NewError(conversation.InvalidCursor, "cursor: was not returned by this service")
}

// Convos returns a page of the caller's active conversations.
func (s *Store) Convos(ctx context.Context, q persistence.ConvosQuery) (persistence.ConvosPage, error) {
	st, err := s.requirePrepared()
	if err != nil {
		return persistence.ConvosPage{}, err
	}
	if q.Convo != "" {
		views, err := s.oneConvo(ctx, st, q)
		return persistence.ConvosPage{Convos: views}, err
	}
	if q.IDs != nil {
		views, err := s.convosByID(ctx, st, q, q.IDs)
		return persistence.ConvosPage{Convos: views}, err
	}
	limit := max(1, min(q.Limit, conversation.MaxPage))
	if q.Cursor == "" && q.Accepted == nil && !st.legacy {
		page, usable, err := s.firstConvosPage(ctx, st, q, limit)
		if usable || err != nil {
			return page, err
		}
	}
	return s.convosInOrder(ctx, st, q, limit)
}

// firstConvosPage runs firstConvosSQL. usable is false if the page must not be used.
func (s *Store) firstConvosPage(ctx context.Context, st *statements, q persistence.ConvosQuery, limit int) (page persistence.ConvosPage, usable bool, err error) {
	var last cursor
	var snapshot string
	var activity pgtype.Timestamptz
	var began time.Time
	row := s.newViewRow(!q.NoMembers, &activity, &snapshot, &began)
	err = s.queryRows(ctx, s.main, "read conversations", st.firstConvos.of(q), []any{q.Caller, limit + 1},
		func() { page, usable = persistence.ConvosPage{Convos: make([]persistence.ConvoView, 0, limit)}, true }, func(r pgx.Rows) error {
			v, err := row.scan(r)
			if err != nil {
				return err
			}
			usable = usable && activity.InfinityModifier == pgtype.Finite
			if len(page.Convos) == limit {
				page.Cursor = last.String()
				return nil
			}
			page.Convos = append(page.Convos, v)
			last = cursor{Snapshot: snapshot, Began: began.UnixMicro(), Activity: activity.Time.UnixMicro(), ID: v.ID}
			return nil
		})
	if err != nil {
		return persistence.ConvosPage{}, false, err
	}
	return page, usable, nil
}

// convosTexts are the statements for a page with and without the members of each
// conversation.
type convosTexts struct{ members, noMembers string }

func newConvosTexts(text func(members bool) string) convosTexts {
	return convosTexts{text(true), text(false)}
}

func (t convosTexts) of(q persistence.ConvosQuery) string {
	if q.NoMembers {
		return t.noMembers
	}
	return t.members
}
