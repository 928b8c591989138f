package sqlite

import (
	"context"
	"crypto/sha256"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	callerInvited = `SELECT catbird_invited FROM members WHERE convo_id = @convo AND member_did = @caller`

	// bookmarksWithRosters names a bookmark b and its roster r.
	bookmarksWithRosters = `catbird_bookmarks b CROSS JOIN catbird_rosters r ON r.convo_id = b.convo_id AND r.hash = b.roster_hash`

	selectBookmark = `SELECT b.data, r.data FROM ` + bookmarksWithRosters + ` WHERE b.convo_id = @convo AND b.account = @account`
)

var putBookmark = []string{
	`DELETE FROM catbird_bookmarks WHERE convo_id = @convo AND account = @account`,
	`INSERT INTO catbird_rosters (convo_id, hash, data) VALUES (@convo, @hash, @roster) ON CONFLICT DO NOTHING`,
	`INSERT INTO catbird_bookmarks (convo_id, account, roster_hash, data, created_at) VALUES (@convo, @account, @hash, @data, @now)`,
}

// PutBookmark replaces an account's bookmark.
func (s *Store) PutBookmark(ctx context.Context, convo, caller string, b persistence.Bookmark) error {
	hash := sha256.Sum256(b.Roster)
	args := []any{
		sql.Named("convo", convo), sql.Named("caller", caller), sql.Named("account", conversation.Account(caller)),
		sql.Named("hash", hash[:]), sql.Named("data", b.Data), sql.Named("roster", b.Roster), namedNow(),
	}
	return s.write(ctx, "store a bookmark", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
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
		found, err := c.row(selectBookmark, sql.Named("convo", convo), sql.Named("account", conversation.Account(caller))).found(&b.Data, &b.Roster)
		if err == nil && !found {
			return persistence.ErrNoBookmark
		}
		return err
	})
	return b, err
}
