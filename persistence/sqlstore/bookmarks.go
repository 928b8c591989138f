package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// bookmarksWithRosters names a bookmark b and its roster r.
	bookmarksWithRosters = `catbird_bookmarks b JOIN catbird_rosters r ON r.convo_id = b.convo_id AND r.hash = b.roster_hash`

	// hasRoster does not count the account's own bookmark, whose deletion may release the roster.
	hasRoster = `(@whole OR EXISTS (SELECT 1 FROM catbird_bookmarks WHERE convo_id = @convo AND roster_hash = @hash AND account <> @account))`

	mayBookmark = hasRoster + ` AND (SELECT NOT {invited} FROM conversations c JOIN members m ON m.convo_id = c.id
		WHERE c.id = @convo AND m.member_did = @caller AND m.left_at IS NULL)`
)

// PutBookmark replaces an account's bookmark. It locks the conversation, so that the caller cannot leave,
// and no other member can release the roster, in the meantime.
func (s *Store) PutBookmark(ctx context.Context, convo, caller string, bookmark persistence.Bookmark) error {
	var state struct {
		membership
		HasRoster bool
	}
	var stored int64
	whole := len(bookmark.Roster) > 0
	b := newBatch(Args{
		"convo": convo, "caller": caller, "account": conversation.Account(caller), "data": bookmark.Data,
		"hash": bookmark.Hash(), "roster": bookmark.Roster, "whole": whole,
	}).takeRoom(len(bookmark.Data) + len(bookmark.Roster)).lockRows(lockConvo)
	b.one(&state, `SELECT `+membershipColumns+`, `+hasRoster+` `+callerInConvo)
	b.exec(`DELETE FROM catbird_bookmarks WHERE convo_id = @convo AND account = @account AND ` + mayBookmark)
	b.count(&stored, `
		INSERT INTO catbird_bookmarks (convo_id, account, roster_hash, data, created_at) SELECT @convo, @account, @hash, @data, now() WHERE `+mayBookmark)
	if whole {
		b.exec(`INSERT INTO catbird_rosters (convo_id, hash, data) SELECT convo_id, roster_hash, @roster FROM catbird_bookmarks
			WHERE convo_id = @convo AND account = @account AND roster_hash = @hash ON CONFLICT DO NOTHING`)
	}
	if err := s.db.Run(ctx, "store a bookmark", Change, b); err != nil || stored > 0 {
		return err
	}
	if err := state.checkActive(); err != nil {
		return err
	}
	if !state.HasRoster {
		return persistence.ErrNoRoster
	}
	return conversation.ErrNotAccepted
}

// Bookmark returns an account's bookmark.
func (s *Store) Bookmark(ctx context.Context, convo, caller string) (persistence.Bookmark, error) {
	return s.find[persistence.Bookmark](ctx, "read a bookmark", persistence.ErrNoBookmark,
		`SELECT b.data, r.data, r.hash FROM `+bookmarksWithRosters+` WHERE b.convo_id = @convo AND b.account = @account`,
		Args{"convo": convo, "account": conversation.Account(caller)})
}
