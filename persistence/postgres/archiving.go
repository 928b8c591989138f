package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

const archiveSQL = `UPDATE members SET catbird_archived_at = @at WHERE convo_id = @convo AND member_did = @caller AND left_at IS NULL`

// Archive sets when a member has archived a conversation.
func (s *Store) Archive(ctx context.Context, convo, caller string, at time.Time) error {
	var memberErr *error
	err := s.pipeline(ctx, s.main, "archive a conversation", changes, func(b *pgx.Batch) {
		memberErr = queueMembershipCheck(b, membershipSQL, convo, caller)
		b.Queue(archiveSQL, pgx.NamedArgs{"convo": convo, "caller": caller, "at": pgtype.Timestamptz{Time: at, Valid: !at.IsZero()}})
	})
	if err != nil {
		return err
	}
	return *memberErr
}
