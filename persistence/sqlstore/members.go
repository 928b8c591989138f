package sqlstore

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// lockConvo keeps the members of @convo unchanged. Only a transaction with this lock may change several of their rows.
const lockConvo = `SELECT 1 FROM conversations WHERE id = @convo FOR UPDATE`

// callerInConvo has the row c of @convo, if it exists. m is the row of @caller in members, or NULL.
const callerInConvo = `FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = @caller WHERE c.id = @convo`

// membershipColumns are the fields of a membership, from callerInConvo.
const membershipColumns = `true, m.member_did IS NOT NULL, m.left_at IS NULL`

type membership struct{ ConvoExists, WasAdded, HasNotLeft bool }

// checkEverMember returns an error unless the caller is or was a member.
func (m membership) checkEverMember() error {
	switch {
	case !m.ConvoExists:
		return conversation.NewError(conversation.ConvoNotFound, "there is no such conversation")
	case !m.WasAdded:
		return conversation.NewError(conversation.NotMember, "the caller is not a member of this conversation")
	}
	return nil
}

// checkActive returns an error unless the caller is a member.
func (m membership) checkActive() error {
	m.WasAdded = m.WasAdded && m.HasNotLeft
	return m.checkEverMember()
}

// Archive sets when a member has archived a conversation.
func (s *Store) Archive(ctx context.Context, convo, caller string, at time.Time) error {
	return s.updateMember(ctx, "archive a conversation", Args{"convo": convo, "caller": caller, "at": nullIfZero(at)},
		`UPDATE members SET catbird_archived_at = @at WHERE convo_id = @convo AND member_did = @caller AND left_at IS NULL`)
}

// Mute sets whether a member has muted a conversation.
func (s *Store) Mute(ctx context.Context, convo, caller string, mode persistence.MuteMode) error {
	args := Args{"convo": convo, "caller": caller, "muted": mode != persistence.Unmuted, "except": mode == persistence.MutedExceptMentions}
	return s.updateMember(ctx, "mute a conversation", args, `
		UPDATE members SET catbird_muted = @muted, catbird_except_mentions = @except, catbird_muted_at = now()
		WHERE convo_id = @convo AND member_did = @caller AND left_at IS NULL`)
}

// updateMember runs an update of the row of @caller in @convo. It returns an error unless the caller is a member.
func (s *Store) updateMember(ctx context.Context, operation string, args Args, update string) error {
	var m membership
	if err := s.db.Run(ctx, operation, Change, newBatch(args).one(&m, `SELECT `+membershipColumns+` `+callerInConvo).exec(update)); err != nil {
		return err
	}
	return m.checkActive()
}

// TakeRetractions returns and forgets the members whose notification may show a deleted message.
func (s *Store) TakeRetractions(ctx context.Context, convo string, age time.Duration) (dids []string, err error) {
	b := newBatch(Args{"convo": convo, "age": age}).lockRows(lockConvo).all(&dids,
		`UPDATE members SET catbird_retracted_at = NULL WHERE convo_id = @convo AND catbird_retracted_at <= now() - @age RETURNING member_did`)
	err = s.db.Run(ctx, "take retractions", Change, b)
	return zeroIfFailed(dids, err)
}

// ForgetMember deletes what a conversation has about a former member, apart from the log.
func (s *Store) ForgetMember(ctx context.Context, convo, did string) error {
	b := newBatch(Args{"convo": convo, "did": did, "account": conversation.Account(did)}).lockRows(lockConvo).exec(
		`DELETE FROM members WHERE convo_id = @convo AND member_did = @did AND left_at IS NOT NULL`,
		`DELETE FROM catbird_periods WHERE convo_id = @convo AND member_did = @did`,
		`DELETE FROM welcome_messages WHERE convo_id = @convo AND recipient_did = @did`,
		// NULL would imply the device "".
		`UPDATE members AS m SET catbird_added_by = '' WHERE m.convo_id = @convo AND m.catbird_added_by = @did AND NOT EXISTS (
			SELECT 1 FROM catbird_blocks b WHERE b.account = split_part(m.member_did, '#', 1) AND b.blocked = @account)`,
		`UPDATE conversations SET creator_did = '' WHERE id = @convo AND creator_did = @did
			AND NOT EXISTS (SELECT 1 FROM members WHERE convo_id = @convo AND left_at IS NULL)`)
	return s.db.Run(ctx, "forget a member", Change, b)
}
