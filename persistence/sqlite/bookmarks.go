package sqlite

import (
	"cmp"
	"context"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	callerInvited = `SELECT catbird_invited FROM members WHERE convo_id = @convo AND member_did = @caller`

	// otherHasRoster does not count the account's own bookmark, whose deletion may release the roster.
	otherHasRoster = `SELECT EXISTS (SELECT 1 FROM catbird_bookmarks WHERE convo_id = @convo AND roster_hash = @hash AND account <> @account)`

	// bookmarksWithRosters names a bookmark b and its roster r.
	bookmarksWithRosters = `catbird_bookmarks b CROSS JOIN catbird_rosters r ON r.convo_id = b.convo_id AND r.hash = b.roster_hash`

	selectBookmark = `SELECT b.data, r.data, r.hash FROM ` + bookmarksWithRosters + ` WHERE b.convo_id = @convo AND b.account = @account`
)

var putBookmark = []string{
	`DELETE FROM catbird_bookmarks WHERE convo_id = @convo AND account = @account`,
	`INSERT INTO catbird_rosters (convo_id, hash, data) SELECT @convo, @hash, @roster WHERE length(@roster) > 0 ON CONFLICT DO NOTHING`,
	`INSERT INTO catbird_bookmarks (convo_id, account, roster_hash, data, created_at) VALUES (@convo, @account, @hash, @data, @now)`,
}

// PutBookmark replaces an account's bookmark.
func (s *Store) PutBookmark(ctx context.Context, convo, caller string, b persistence.Bookmark) error {
	args := []any{
		sql.Named("convo", convo), sql.Named("caller", caller), sql.Named("account", conversation.Account(caller)),
		sql.Named("hash", b.Hash()), sql.Named("data", b.Data), sql.Named("roster", b.Roster), namedNow(),
	}
	return s.write(ctx, "store a bookmark", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		if len(b.Roster) == 0 {
			var known bool
			if err := c.row(otherHasRoster, args...).scan(&known); err != nil || !known {
				return cmp.Or[error](err, persistence.ErrNoRoster)
			}
		}
		var invited bool
		if err := c.row(callerInvited, args...).scan(&invited); err != nil {
			return err
		}
		if invited {
			return conversation.ErrNotAccepted
		}
		if err := c.takeRoom(len(b.Data) + len(b.Roster)); err != nil {
			return err
		}
		_, err := execAll(c, putBookmark, args...)
		return err
	})
}

// Bookmark returns an account's bookmark.
func (s *Store) Bookmark(ctx context.Context, convo, caller string) (b persistence.Bookmark, err error) {
	err = s.query(ctx, "read a bookmark", func(c *conn) error {
		found, err := c.row(selectBookmark, sql.Named("convo", convo), sql.Named("account", conversation.Account(caller))).found(&b.Data, &b.Roster, &b.RosterHash)
		if err == nil && !found {
			return persistence.ErrNoBookmark
		}
		return err
	})
	return b, err
}
