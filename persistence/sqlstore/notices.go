package sqlstore

import (
	"context"
	"errors"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	selectNoticeSender = `
		SELECT ` + membershipColumns + `, m.left_at IS NULL, {locked}, ` + convoReplaced + `,
			(SELECT count(*) FROM catbird_notices /* INDEXED BY catbird_notices_own_late */
				WHERE convo_id = @convo AND late AND NOT passed_on AND account = @account AND id <> @id),
			(SELECT late FROM catbird_notices WHERE convo_id = @convo AND kind = @kind AND id = @id) IS TRUE,
			CASE WHEN m.left_at IS NULL THEN {seq} ELSE coalesce(m.catbird_left_seq, 0) END
		` + callerInConvo

	// insertNotice changes a stored notice only to make it late.
	insertNotice = `
		INSERT INTO catbird_notices AS n (convo_id, kind, id, sender_did, account, by_admin, seq, data, created_at, late, passed_on, sent_at)
		VALUES (@convo, @kind, @id, @sender, @account, @admin, @seq, @data, clock_timestamp(), @late, @passed_on, @sent_at)
		ON CONFLICT (convo_id, kind, id) DO UPDATE SET late = true, passed_on = excluded.passed_on, created_at = excluded.created_at
		WHERE excluded.late AND NOT n.late`

	ownTimers = `FROM catbird_notices /* INDEXED BY catbird_notices_account */ WHERE account = @account AND convo_id = @convo AND kind = 'timer'`

	trimTimers = `DELETE ` + ownTimers + ` AND NOT (id = ANY(ARRAY(SELECT id ` + ownTimers + ` ORDER BY created_at DESC LIMIT @kept)))`
)

// PutNotice stores a notice. It locks the conversation, so that the sender cannot leave in the meantime.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) (rev int64, err error) {
	args := Args{
		"convo": convo, "kind": string(kind), "id": n.ID(), "sender": n.Sender, "account": conversation.Account(n.Sender), "caller": n.Caller(),
		"admin": n.Admin, "data": n.Data, "passed_on": n.PassedOnBy != "", "sent_at": nullIfZero(n.SentAt), "kept": conversation.MaxTimerNotices,
	}
	var state struct {
		membership
		persistence.NoticeSender
		WasLate bool
		Seq     int64
	}
	read := newBatch(args).lockRows(lockConvo).one(&state, selectNoticeSender)
	err = s.db.Transact(ctx, "store a notice", Change, read, func() (*Batch, error) {
		if err := state.checkEverMember(); err != nil {
			return nil, err
		}
		late, err := state.Admit(kind, n)
		if err != nil {
			return nil, err
		}
		rev, args["late"], args["seq"] = 0, late, state.Seq
		b := newBatch(args).takeRoom(len(n.Data)).exec(insertNotice)
		if late && !state.WasLate {
			b.one(&rev, `UPDATE conversations SET catbird_rev = coalesce(catbird_rev, 0) + 1 WHERE id = @convo RETURNING catbird_rev`)
		}
		if kind == conversation.NoticeTimer {
			b.exec(trimTimers)
		}
		return b, nil
	})
	return zeroIfFailed(rev, err)
}

// Notices returns a page of notices.
func (s *Store) Notices(ctx context.Context, q persistence.NoticesQuery) (notices []persistence.Notice, err error) {
	const caller = `FROM members m WHERE m.convo_id = @convo AND m.member_did = @caller`
	var state struct {
		membership
		Locked bool
	}
	b := newBatch(Args{"convo": q.Convo, "caller": q.Caller, "kind": string(q.Kind), "after": q.After, "limit": q.Limit}).all(&notices, `
		SELECT sender_did, by_admin, data, created_at, sent_at FROM catbird_notices
		WHERE convo_id = @convo AND kind = @kind AND id > @after AND EXISTS (SELECT 1 `+caller+`)
			AND ((SELECT m.left_at IS NULL `+caller+`) OR seq <= (SELECT {left_seq} `+caller+`) OR sent_at <= (SELECT m.left_at `+caller+`))
		ORDER BY id LIMIT @limit`)
	b.one(&state, `SELECT `+membershipColumns+`, {locked} `+callerInConvo)
	if err = s.db.Run(ctx, "read notices", Read, b); err == nil {
		err = state.checkEverMember()
	}
	if err == nil && state.Locked {
		err = conversation.ErrNotAccepted
	}
	return zeroIfFailed(notices, err)
}

// StampKey returns the secret for the stamps of deletions.
func (s *Store) StampKey(ctx context.Context) ([]byte, error) {
	return s.find[[]byte](ctx, "read the key for stamps", errors.New("catbird_stamp_key is empty"), `SELECT key FROM catbird_stamp_key`, nil)
}
