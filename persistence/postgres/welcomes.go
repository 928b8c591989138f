package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"catbird/conversation"
	"catbird/persistence"
)

// membershipSQL returns whether the caller is an active member, and no row if the
// conversation does not exist.
const membershipSQL = `
SELECT m.member_did IS NOT NULL FROM conversations c
LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2 AND m.left_at IS NULL WHERE c.id = $1`

// queueMembershipCheck queues membershipSQL or everMemberSQL. When the batch has run, the
// returned error is ConvoNotFound, NotMember or nil.
func queueMembershipCheck(b *pgx.Batch, sql, convo, caller string) *error {
	err := convoNotFound()
	b.Queue(sql, convo, caller).Query(eachRow(func(r pgx.Rows) error {
		var member bool
		if serr := r.Scan(&member); serr != nil {
			return serr
		}
		if err = nil; !member {
			err = notMember()
		}
		return nil
	}))
	return &err
}

// welcomeData is the data of w, a row of welcome_messages: welcome_data if it is set, and otherwise
// the shared data.
const welcomeData = `CASE WHEN w.welcome_data <> '' THEN w.welcome_data
	ELSE (SELECT d.data FROM catbird_welcomes d WHERE d.id = w.catbird_welcome) END`

// welcomeEpoch and welcomeSeq are the position of w, a row of welcome_messages. A legacy welcome
// does not record it, so it is taken from the newest log rows that are not newer than the welcome.
var (
	welcomeEpoch = `coalesce(w.catbird_epoch, greatest(` +
		beforeWelcome("g.epoch", "g.catbird_v IS NOT NULL AND g.message_type = 'commit'", "g.epoch DESC") + `, ` +
		beforeWelcome("g.epoch", "g.catbird_v IS NULL AND g.message_type = 'commit'", "g.epoch DESC, g.created_at DESC, g.id DESC") + `, 0))`
	welcomeSeq = `coalesce(w.catbird_seq, greatest(` +
		beforeWelcome("g.seq", "g.catbird_v IS NOT NULL", "g.seq DESC") + `, ` +
		beforeWelcome("coalesce(g.seq, 0)", "g.catbird_v IS NULL", "coalesce(g.seq, 0) DESC, g.created_at DESC, g.id DESC") + `, 0))`
)

func beforeWelcome(what, where, order string) string {
	return fill(`(SELECT {what} FROM messages g WHERE g.convo_id = w.convo_id AND {where} AND g.created_at <= w.created_at ORDER BY {order} LIMIT 1)`,
		"what", what, "where", where, "order", order)
}

// fetchWelcomeSQL marks the newest unconsumed welcome as fetched and returns it.
func (sch schema) fetchWelcomeSQL() string {
	set := ""
	if sch.hasText("welcome_messages", "state") {
		set += ", state = 'in_flight'"
	}
	if sch.columns["welcome_messages"]["fetched_at"] == "timestamp with time zone" {
		set += ", fetched_at = coalesce(w.fetched_at, now())"
	}
	return fill(`
UPDATE welcome_messages w SET catbird_fetched_at = coalesce(w.catbird_fetched_at, now()){set}
WHERE w.id = (SELECT n.id FROM welcome_messages n WHERE n.convo_id = $1 AND n.recipient_did = $2 AND coalesce(n.catbird_device, '') = $3 AND n.consumed IS NOT TRUE
		ORDER BY n.created_at DESC, n.id DESC LIMIT 1)
	AND EXISTS (SELECT FROM members m WHERE m.convo_id = $1 AND m.member_did = $2 AND m.left_at IS NULL) AND {visible}
RETURNING {data}, {epoch}, {seq}`, "visible", notHidden("$1", "$2"), "set", set, "data", welcomeData, "epoch", welcomeEpoch, "seq", welcomeSeq)
}

// Welcome returns a device's newest unconsumed welcome and marks it as fetched.
func (s *Store) Welcome(ctx context.Context, convo, caller, device string) (persistence.WelcomeView, error) {
	st, err := s.requirePrepared()
	if err != nil {
		return persistence.WelcomeView{}, err
	}
	var v persistence.WelcomeView
	var found bool
	var memberErr *error
	err = s.pipeline(ctx, s.main, "read a welcome", reads, func(b *pgx.Batch) {
		found = false
		memberErr = queueMembershipCheck(b, membershipSQL, convo, caller)
		b.Queue(st.fetchWelcome, convo, caller, device).Query(eachRow(func(r pgx.Rows) error {
			found = true
			return r.Scan(&v.Data, &v.Epoch, &v.Seq)
		}))
	})
	return v, welcomeError(err, memberErr, found)
}

var pendingWelcomesSQL = `
SELECT ARRAY(SELECT DISTINCT w.convo_id FROM welcome_messages w
	WHERE w.recipient_did = $1 AND coalesce(w.catbird_device, '') = $2 AND w.consumed IS NOT TRUE AND w.convo_id > $3
		AND ` + notHidden("w.convo_id", "$1") + ` ORDER BY w.convo_id LIMIT $4)`

// PendingWelcomes returns the conversations with an unconsumed welcome for a device.
func (s *Store) PendingWelcomes(ctx context.Context, caller, device, after string, limit int) (convos []string, err error) {
	err = s.queryRow(ctx, s.main, "list welcomes", reads, pendingWelcomesSQL, []any{caller, device, after, limit},
		func(row pgx.Row) error { return row.Scan(&convos) })
	return convos, err
}

func welcomeError(err error, memberErr *error, found bool) error {
	switch {
	case err != nil:
		return err
	case *memberErr != nil:
		return *memberErr
	case !found:
		return conversation.NewError(conversation.WelcomeNotFound, "there is no welcome for the caller")
	}
	return nil
}

// confirmWelcomeSQL marks the newest welcome as consumed or available. It does not make a welcome
// available if another unconsumed welcome has the same key package, because some legacy databases
// have a unique index that forbids it.
func (sch schema) confirmWelcomeSQL() string {
	set := ""
	if sch.hasText("welcome_messages", "state") {
		set = ", state = CASE WHEN $3 THEN 'consumed' ELSE 'available' END"
	}
	return fill(`
WITH newest AS MATERIALIZED (
	SELECT n.id, n.key_package_hash FROM welcome_messages n WHERE n.convo_id = $1 AND n.recipient_did = $2 AND coalesce(n.catbird_device, '') = $4
		AND n.catbird_past IS NOT TRUE
		AND EXISTS (SELECT FROM members m WHERE m.convo_id = $1 AND m.member_did = $2 AND m.left_at IS NULL)
	ORDER BY n.created_at DESC, n.id DESC LIMIT 1
), marked AS (
	UPDATE welcome_messages w SET consumed = $3::boolean,
		consumed_at = CASE WHEN $3 THEN coalesce(w.consumed_at, now()) END{set}
	FROM newest WHERE w.id = newest.id AND ($3 OR NOT EXISTS (SELECT FROM welcome_messages o
		WHERE o.convo_id = $1 AND o.recipient_did = $2 AND o.consumed IS NOT TRUE AND o.id <> newest.id
			AND o.key_package_hash IS NOT DISTINCT FROM newest.key_package_hash))
)
SELECT id FROM newest`, "set", set)
}

// ConfirmWelcome marks the newest welcome as consumed, or as available again.
func (s *Store) ConfirmWelcome(ctx context.Context, convo, caller, device string, success bool) error {
	st, err := s.requirePrepared()
	if err != nil {
		return err
	}
	var found bool
	var memberErr *error
	err = s.pipeline(ctx, s.main, "confirm a welcome", changes, func(b *pgx.Batch) {
		found = false
		memberErr = queueMembershipCheck(b, membershipSQL, convo, caller)
		b.Queue(st.confirmWelcome, convo, caller, success, device).Query(eachRow(func(pgx.Rows) error {
			found = true
			return nil
		}))
	})
	return welcomeError(err, memberErr, found)
}

// deleteWelcomesSQL deletes recipients of welcomes: those who consumed them $1 seconds
// ago, and those whose welcomes are $2 seconds old and not consumed, unless $2 is 0.
const deleteWelcomesSQL = `
DELETE FROM welcome_messages WHERE id = ANY(ARRAY(
	(SELECT id FROM welcome_messages
		WHERE consumed AND consumed_at <= now() - make_interval(secs => $1) ORDER BY consumed_at LIMIT $3)
	UNION ALL
	(SELECT id FROM welcome_messages
		WHERE consumed IS NOT TRUE AND created_at <= now() - make_interval(secs => nullif($2, 0)) ORDER BY created_at LIMIT $3)
	UNION ALL
	(SELECT id FROM welcome_messages
		WHERE catbird_past AND created_at <= now() - make_interval(secs => nullif($2, 0)) ORDER BY created_at LIMIT $3)
	LIMIT $3))`

// A welcome and its recipients are stored in the same transaction, so data without recipients never
// gets any and can be deleted at any time.
const (
	unusedWelcomesSQL = `
SELECT d.id, NOT EXISTS (SELECT FROM welcome_messages w WHERE w.catbird_welcome = d.id)
FROM catbird_welcomes d WHERE d.id > $1 ORDER BY d.id LIMIT $2`

	deleteWelcomeDataSQL = `DELETE FROM catbird_welcomes WHERE id = ANY($1::text[])`
)

// deleteUnusedWelcomes deletes data without recipients in the next range of welcomes.
func (c *cleanup) deleteUnusedWelcomes(from string) (next string, done bool, err error) {
	limit, seen := c.batch*sweepFactor, 0
	var unused []string
	err = c.sendWithRetry("find unused welcomes", func(b *pgx.Batch) {
		seen, next, unused = 0, "", nil
		b.Queue(unusedWelcomesSQL, from, limit).Query(eachRow(func(rows pgx.Rows) error {
			var id string
			var isUnused bool
			err := rows.Scan(&id, &isUnused)
			if seen++; seen == limit {
				next = id
			}
			if isUnused {
				unused = append(unused, id)
			}
			return err
		}))
	})
	if err != nil {
		return "", false, err
	}
	for part := range slices.Chunk(unused, c.batch) {
		if err := c.sendWithRetry("delete welcomes", func(b *pgx.Batch) { b.Queue(deleteWelcomeDataSQL, part) }); err != nil {
			return "", false, err
		}
	}
	return next, true, nil
}

// fillBatch is the number of copies per transaction in fillLegacyWelcomes.
const fillBatch = 20

// fillLegacyWelcomesSQL fills empty welcome_data. If two nodes run it at the same time,
// the second waits for the rows of the first, finds them filled, and continues with
// others.
const fillLegacyWelcomesSQL = `
WITH empty AS MATERIALIZED (
	SELECT w.id FROM welcome_messages w WHERE w.welcome_data = '' AND w.catbird_welcome IS NOT NULL
	ORDER BY w.id LIMIT $1 FOR UPDATE
)
UPDATE welcome_messages w SET welcome_data = d.data
FROM empty, catbird_welcomes d WHERE w.id = empty.id AND d.id = w.catbird_welcome`

// fillLegacyWelcomes fills welcome_data, which the legacy server reads, in the rows that were
// stored without it.
func (s *Store) fillLegacyWelcomes(ctx context.Context) error {
	total := int64(0)
	for {
		var n int64
		err := s.pipeline(ctx, s.main, "copy welcomes for the legacy server", changes, func(b *pgx.Batch) {
			b.Queue(fillLegacyWelcomesSQL, fillBatch).Exec(func(tag pgconn.CommandTag) error {
				n = tag.RowsAffected()
				return nil
			})
		})
		if err != nil {
			return err
		}
		if n == 0 {
			s.log.InfoContext(ctx, "columns of the legacy server are complete", "welcomes_copied", total)
			return nil
		}
		total += n
	}
}
