package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// callerAccepted has one row if the caller is a member, which is true if it has accepted.
	callerAccepted = `SELECT NOT ` + memberInvited + ` FROM conversations c JOIN members m ON m.convo_id = c.id
	WHERE c.id = @convo AND m.member_did = @caller AND m.left_at IS NULL`

	// hasRoster does not count the account's own bookmark, whose deletion may release the roster.
	hasRoster = `(@whole::boolean OR EXISTS (SELECT FROM catbird_bookmarks WHERE convo_id = @convo AND roster_hash = @hash AND account <> @account))`

	deleteBookmarkSQL = `DELETE FROM catbird_bookmarks WHERE convo_id = @convo AND account = @account AND (` + callerAccepted + `) AND ` + hasRoster

	insertBookmarkSQL = `
WITH bookmark AS (
	INSERT INTO catbird_bookmarks (convo_id, account, roster_hash, data, created_at)
	SELECT @convo::text, @account::text, @hash::bytea, @data::bytea, now() WHERE (` + callerAccepted + `) AND ` + hasRoster + `
	RETURNING convo_id, roster_hash
), roster AS (
	INSERT INTO catbird_rosters (convo_id, hash, data) SELECT convo_id, roster_hash, @roster::bytea FROM bookmark WHERE @whole::boolean ON CONFLICT DO NOTHING
)
SELECT EXISTS (SELECT FROM bookmark), ` + hasRoster

	// bookmarksWithRosters names a bookmark b and its roster r.
	bookmarksWithRosters = `catbird_bookmarks b JOIN catbird_rosters r ON r.convo_id = b.convo_id AND r.hash = b.roster_hash`

	bookmarkSQL = `SELECT b.data, r.data, r.hash FROM ` + bookmarksWithRosters + ` WHERE b.convo_id = @convo AND b.account = @account`
)

// PutBookmark replaces an account's bookmark. It locks the conversation, so that the caller cannot leave,
// and no other member can release the roster, in the meantime.
func (s *Store) PutBookmark(ctx context.Context, convo, caller string, bookmark persistence.Bookmark) error {
	args := pgx.NamedArgs{
		"convo": convo, "caller": caller, "account": conversation.Account(caller), "data": bookmark.Data,
		"hash": bookmark.Hash(), "roster": bookmark.Roster, "whole": len(bookmark.Roster) > 0,
	}
	var memberErr *error
	var stored, known bool
	err := s.pipeline(ctx, s.main, "store a bookmark", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, []string{convo})
		memberErr = queueMembershipCheck(b, membershipSQL, convo, caller)
		b.Queue(deleteBookmarkSQL, args)
		b.Queue(insertBookmarkSQL, args).QueryRow(func(row pgx.Row) error { return row.Scan(&stored, &known) })
	})
	switch {
	case err != nil || stored:
		return err
	case *memberErr != nil:
		return *memberErr
	case !known:
		return persistence.ErrNoRoster
	}
	return conversation.ErrNotAccepted
}

// Bookmark returns an account's bookmark.
func (s *Store) Bookmark(ctx context.Context, convo, caller string) (persistence.Bookmark, error) {
	found, err := selectAll[persistence.Bookmark](ctx, s, "read a bookmark", reads, bookmarkSQL,
		pgx.NamedArgs{"convo": convo, "account": conversation.Account(caller)})
	switch {
	case err != nil:
		return persistence.Bookmark{}, err
	case len(found) == 0:
		return persistence.Bookmark{}, persistence.ErrNoBookmark
	}
	return found[0], nil
}
