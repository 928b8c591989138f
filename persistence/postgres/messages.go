package postgres

import (
	"context"
	"math"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/conversation"
	"catbird/persistence"
)

// headSQL returns one row about a conversation and its reader, and none if the conversation does
// not exist: whether the reader is or was a member, the range of their latest period, and
// whether they have unread messages. For members who left under the legacy server, which stored no
// seq, the range ends at the time when they left. Members without a catbird_joined_seq can read
// from the start.
const headSQL = `
SELECT c.id, {legacy_rows} AS legacy, m.member_did IS NOT NULL AS known, m.left_at, coalesce(m.catbird_joined_seq, 0) AS first, m.joined_at,
	CASE WHEN m.left_at IS NULL THEN {current_seq} ELSE ` + leftSeq + ` END AS last,
	m.member_did IS NOT NULL AND m.left_at IS NULL AND {unread} > 0 AS unread,
	` + memberLocked + ` AS locked, c.catbird_direct IS NOT NULL AS direct
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2
WHERE c.id = $1`

// leftSeq is the last seq that m, a former member, may read. The legacy server does not record it.
const leftSeq = `coalesce(m.catbird_left_seq, greatest(
	(SELECT g.seq FROM messages g WHERE g.convo_id = m.convo_id AND g.catbird_v IS NOT NULL AND g.created_at <= m.left_at
		ORDER BY g.seq DESC LIMIT 1),
	(SELECT coalesce(g.seq, 0) FROM messages g WHERE g.convo_id = m.convo_id AND g.catbird_v IS NULL AND g.created_at <= m.left_at
		ORDER BY coalesce(g.seq, 0) DESC LIMIT 1), 0))`

// messagesSQL returns a page of the log. It merges Catbird's rows and legacy rows, each from its
// own index, in the order (place, created_at, id), where place is the seq or 0. It omits the
// ciphertexts that do not fit in a response.
const messagesSQL = `
WITH h AS MATERIALIZED ({head}), since AS MATERIALIZED ({since}), periods AS MATERIALIZED (
	SELECT * FROM ({periods}) s WHERE s.last >= {start} OR s.first = (SELECT first FROM h)
)
SELECT h.known, h.locked, h.direct, h.last, h.unread, (SELECT count(*) FROM since), p.id, coalesce(p.sender_did, ''), coalesce(p.message_type, ''),
	coalesce(p.epoch, 0), coalesce(p.place, 0), CASE WHEN p.n = 1 OR p.total <= {bytes} THEN coalesce(p.ciphertext, ''::bytea) END,
	p.created_at, coalesce(p.catbird_embed_type, ''), coalesce(p.catbird_embed_uri, ''), p.catbird_silent IS TRUE, p.deleted IS TRUE,
	CASE WHEN coalesce(p.n, 1) = 1 THEN ARRAY(SELECT ARRAY[s.first, s.last, (s.left_at IS NULL)::int] FROM periods s ORDER BY s.first) END
FROM h LEFT JOIN LATERAL (
	SELECT x.*, row_number() OVER (ORDER BY place {dir}, created_at {dir}, id {dir}) AS n,
		sum(coalesce(octet_length(ciphertext), 0)) OVER (ORDER BY place {dir}, created_at {dir}, id {dir}) AS total
	FROM (SELECT r.* FROM periods s CROSS JOIN LATERAL (
		(SELECT {columns}, m.seq AS place FROM messages m
		WHERE m.convo_id = $1 AND m.catbird_v IS NOT NULL AND m.seq >= s.first AND m.seq <= s.last AND {ours_after} AND {alive}
		ORDER BY m.seq {dir} LIMIT {limit})
		UNION ALL
		(SELECT {columns}, coalesce(m.seq, 0) FROM messages m
		WHERE h.legacy AND m.convo_id = $1 AND m.catbird_v IS NULL AND coalesce(m.seq, 0) <= s.last AND {old_after} AND {alive}
			AND (s.left_at IS NULL OR coalesce(m.seq, 0) > 0 OR m.created_at <= s.left_at) AND {old_joined}
		ORDER BY coalesce(m.seq, 0) {dir}, m.created_at {dir}, m.id {dir} LIMIT {limit})
	) r ORDER BY place {dir}, created_at {dir}, id {dir} LIMIT {limit}) x
) p ON h.known
ORDER BY p.place, p.created_at, p.id`

const (
	// legacyJoined is true for a legacy row from after the start of the period s; it may have no
	// seq.
	legacyJoined   = `(coalesce(m.seq, 0) >= s.first OR (coalesce(m.seq, 0) = 0 AND m.created_at >= s.joined_at))`
	messageColumns = `m.id, m.sender_did, m.message_type, m.epoch, CASE WHEN ` + notExpired + ` THEN m.ciphertext END AS ciphertext,
		m.created_at, m.catbird_embed_type, m.catbird_embed_uri, m.catbird_silent, NOT ` + notExpired + ` AS deleted`
	// notExpired is true unless m is an expired application message.
	notExpired = `(m.message_type IS DISTINCT FROM 'app' OR m.expires_at IS NULL OR m.expires_at > now())`
)

// pageKind selects where a page starts.
type pageKind uint8

const (
	newestPage pageKind = iota
	afterSeq
	afterID
)

// messagesText returns the statement for a page of n rows.
func messagesText(kind pageKind, n int) string { return pageText(kind, n, notExpired) }

// pageText returns the statement for a page of n rows m that match the condition alive.
func pageText(kind pageKind, n int, alive string) string {
	head := fill(headSQL, "current_seq", currentSeq, "unread", memberUnread, "legacy_rows", legacyRows)
	since, after, legacyAfter, dir := `SELECT 1 AS place`, "true", "true", "DESC"
	start := "0"
	if kind != newestPage {
		dir, start = "ASC", "(SELECT place FROM since)"
		after = `m.seq >= (SELECT place FROM since) AND (m.seq, m.created_at, m.id) > (SELECT place, at, id FROM since)`
		legacyAfter = `coalesce(m.seq, 0) >= (SELECT place FROM since) AND (coalesce(m.seq, 0), m.created_at, m.id) > (SELECT place, at, id FROM since)`
	}
	switch kind {
	case afterSeq:
		since = `SELECT $3::bigint AS place, 'infinity'::timestamptz AS at, ''::text AS id`
	case afterID:
		since = `SELECT coalesce(s.seq, 0) AS place, s.created_at AS at, s.id FROM messages s WHERE s.id = $3 AND s.convo_id = $1`
	}
	return fill(messagesSQL, "head", head, "periods", periodsSQL, "start", start, "since", since, "ours_after", after, "old_after", legacyAfter, "dir", dir,
		"columns", messageColumns, "alive", alive, "old_joined", legacyJoined, "limit", strconv.Itoa(n), "bytes", strconv.Itoa(conversation.MaxResponseBytes))
}

// messagesTexts holds the statements for each pageKind. The limit is part of the text: only then
// does the planner read the index in order and stop early.
var messagesTexts = [...]*textsByLimit{
	newestPage: newTextsByLimit(conversation.MaxPage+1, func(n int) string { return messagesText(newestPage, n) }),
	afterSeq:   newTextsByLimit(conversation.MaxPage+1, func(n int) string { return messagesText(afterSeq, n) }),
	afterID:    newTextsByLimit(conversation.MaxPage+1, func(n int) string { return messagesText(afterID, n) }),
}

// tombstonesTexts is like messagesTexts, for pages that include tombstones.
var tombstonesTexts = func() (texts [len(messagesTexts)]*textsByLimit) {
	for kind := range pageKind(len(texts)) {
		texts[kind] = newTextsByLimit(conversation.MaxPage+1, func(n int) string {
			return pageText(kind, n, `(`+notExpired+` OR m.catbird_kept_until > now())`)
		})
	}
	return texts
}()

// messageRow is a row of a page. The id is nil if the page is empty.
type messageRow struct {
	persistence.Message
	id      *string
	omitted bool // the ciphertext did not fit in the response
	kind    string
	at      pgtype.Timestamptz
}

// Messages returns a page of the log. It contains at most conversation.MaxResponseBytes bytes
// of ciphertext, but at least one message.
func (s *Store) Messages(ctx context.Context, q persistence.MessagesQuery) (persistence.MessagesPage, error) {
	limit := max(1, min(q.Limit, conversation.MaxPage))
	if q.SinceID == "" && q.SinceSeq != nil && *q.SinceSeq > 0 && !s.cfg.LegacyServer {
		if page, ok, err := s.usualPage(ctx, q, limit); ok || err != nil {
			return page, err
		}
	}
	return s.anyPage(ctx, q, limit)
}

// anyPage is Messages for every kind of reader and log.
func (s *Store) anyPage(ctx context.Context, q persistence.MessagesQuery, limit int) (persistence.MessagesPage, error) {
	kind, args := newestPage, []any{q.Convo, q.Caller}
	switch {
	case q.SinceID != "":
		kind, args = afterID, append(args, q.SinceID)
	case q.SinceSeq != nil:
		kind, args = afterSeq, append(args, *q.SinceSeq)
	}
	texts := messagesTexts[kind]
	if q.Tombstones {
		texts = tombstonesTexts[kind]
	}
	var page persistence.MessagesPage
	var exists, isMember, locked, direct bool
	var since int
	var rows []messageRow
	err := s.queryRows(ctx, s.main, "read messages", texts.of(limit+1), args,
		func() { page, exists, rows = persistence.MessagesPage{}, false, nil }, func(r pgx.Rows) error {
			var m messageRow
			var periods [][]int64
			err := r.Scan(&isMember, &locked, &direct, &page.LastSeq, &page.Unread, &since, &m.id, &m.Sender, &m.kind, &m.Epoch, &m.Seq, &m.Ciphertext,
				&m.at, &m.EmbedType, &m.EmbedURI, &m.Silent, &m.Deleted, &periods)
			exists = true
			if len(periods) > 0 {
				page.Periods = newPeriods(periods)
			}
			if m.id != nil {
				m.ID, m.Kind, m.CreatedAt, m.omitted = *m.id, conversation.Kind(m.kind), m.at.Time.UTC(), m.Ciphertext == nil
				rows = append(rows, m)
			}
			return err
		})
	switch {
	case err != nil:
		return persistence.MessagesPage{}, err
	case !exists:
		return persistence.MessagesPage{}, convoNotFound()
	case !isMember:
		return persistence.MessagesPage{}, notMember()
	case locked && (!q.Preview || !direct):
		return persistence.MessagesPage{}, conversation.ErrNotAccepted
	case since == 0:
		return persistence.MessagesPage{}, conversation.NewError(conversation.InvalidCursor, "sinceMessage: is not a message of this conversation")
	}
	page.Messages, page.More = trimPage(rows, limit, kind)
	return page, nil
}

// trimPage returns the rows that fit on the page. If the log continues, rows has one element more
// than limit. The legacy server may have written several rows with the same seq. trimPage keeps
// them together, so that a reader who continues after that seq misses none.
func trimPage(rows []messageRow, limit int, kind pageKind) (messages []persistence.Message, more bool) {
	if kind == newestPage {
		for len(rows) > limit || (len(rows) > 0 && rows[0].omitted) {
			rows = rows[1:]
		}
	} else {
		n := min(limit, len(rows))
		if i := slices.IndexFunc(rows[:n], func(m messageRow) bool { return m.omitted }); i >= 0 {
			n = i
		}
		more = n < len(rows)
		if end := n; more && kind == afterSeq {
			for end > 0 && rows[end-1].Seq == rows[n].Seq {
				end--
			}
			if end > 0 {
				n = end
			}
		}
		rows = rows[:n]
	}
	messages = make([]persistence.Message, len(rows))
	for i := range rows {
		messages[i] = rows[i].Message
	}
	return messages, more
}

func convoNotFound() error {
	return conversation.NewError(conversation.ConvoNotFound, "there is no such conversation")
}

func notMember() error {
	return conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
}

const epochSQL = `
SELECT m.member_did IS NOT NULL AND m.left_at IS NULL, ` + currentEpoch + `
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2
WHERE c.id = $1`

// Epoch returns the current epoch to an active member.
func (s *Store) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	var exists, member bool
	var epoch int64
	err := s.queryRows(ctx, s.main, "read the epoch", epochSQL, []any{convo, caller},
		func() { exists = false }, func(r pgx.Rows) error {
			exists = true
			return r.Scan(&member, &epoch)
		})
	switch {
	case err != nil:
		return 0, err
	case !exists:
		return 0, convoNotFound()
	case !member:
		return 0, notMember()
	}
	return epoch, nil
}

// commitsSQL returns commits by epoch. It merges Catbird's rows and legacy rows.
const commitsSQL = `
WITH h AS MATERIALIZED ({head}), periods AS MATERIALIZED ({periods})
SELECT h.known, h.locked, p.id, coalesce(p.sender_did, ''), coalesce(p.epoch, 0), coalesce(p.seq, 0),
	CASE WHEN p.n = 1 OR p.total <= $5 THEN coalesce(p.ciphertext, ''::bytea) END, p.created_at
FROM h LEFT JOIN LATERAL (
	SELECT x.*, row_number() OVER (ORDER BY epoch, seq, created_at, id) AS n,
		sum(coalesce(octet_length(ciphertext), 0)) OVER (ORDER BY epoch, seq, created_at, id) AS total
	FROM (
		(SELECT m.id, m.sender_did, m.epoch, m.seq, m.ciphertext, m.created_at FROM messages m
		WHERE m.convo_id = $1 AND m.catbird_v IS NOT NULL AND m.message_type = 'commit'
			AND m.epoch >= $3 AND m.epoch <= $4 AND (SELECT true FROM periods s WHERE m.seq BETWEEN s.first AND s.last LIMIT 1)
		ORDER BY m.epoch LIMIT {limit})
		UNION ALL
		(SELECT m.id, m.sender_did, m.epoch, coalesce(m.seq, 0), m.ciphertext, m.created_at FROM messages m
		WHERE h.legacy AND m.convo_id = $1 AND m.catbird_v IS NULL AND m.message_type = 'commit'
			AND m.epoch >= $3 AND m.epoch <= $4 AND (SELECT true FROM periods s WHERE coalesce(m.seq, 0) <= s.last
				AND (s.left_at IS NULL OR coalesce(m.seq, 0) > 0 OR m.created_at <= s.left_at) AND {old_joined} LIMIT 1)
		ORDER BY m.epoch, m.created_at, m.id LIMIT {limit})
		ORDER BY epoch, seq, created_at, id LIMIT {limit}
	) x
) p ON h.known
ORDER BY p.epoch, p.seq, p.created_at, p.id`

func commitsText(n int) string {
	return fill(commitsSQL, "head", fill(headSQL, "current_seq", currentSeq, "unread", "0", "legacy_rows", legacyRows),
		"periods", periodsSQL, "old_joined", legacyJoined, "limit", strconv.Itoa(n))
}

var commitsTexts = newTextsByLimit(conversation.MaxCommits+1, commitsText)

// Commits returns the commits in a range of epochs.
func (s *Store) Commits(ctx context.Context, q persistence.CommitsQuery) (persistence.CommitsPage, error) {
	limit := max(1, min(q.Limit, conversation.MaxCommits))
	to := int64(math.MaxInt64)
	if q.To != nil {
		to = *q.To
	}
	if q.From > to {
		return persistence.CommitsPage{}, conversation.NewError(conversation.InvalidEpochRange, "fromEpoch: is after toEpoch")
	}
	var page persistence.CommitsPage
	var exists, isMember, locked bool
	n, complete := 0, true
	err := s.queryRows(ctx, s.main, "read commits", commitsTexts.of(limit+1), []any{q.Convo, q.Caller, q.From, to, q.MaxBytes},
		func() { page, exists, n, complete = persistence.CommitsPage{}, false, 0, true }, func(r pgx.Rows) error {
			m := persistence.Message{Kind: conversation.KindCommit}
			var id *string
			var at pgtype.Timestamptz
			if err := r.Scan(&isMember, &locked, &id, &m.Sender, &m.Epoch, &m.Seq, &m.Ciphertext, &at); err != nil {
				return err
			}
			exists = true
			if id == nil {
				return nil
			}
			n++
			if complete = complete && n <= limit && m.Ciphertext != nil; !complete {
				page.More = true
				return nil
			}
			m.ID, m.CreatedAt = *id, at.Time.UTC()
			page.Commits = append(page.Commits, m)
			return nil
		})
	switch {
	case err != nil:
		return persistence.CommitsPage{}, err
	case !exists:
		return persistence.CommitsPage{}, convoNotFound()
	case !isMember:
		return persistence.CommitsPage{}, notMember()
	case locked:
		return persistence.CommitsPage{}, conversation.ErrNotAccepted
	}
	return page, nil
}
