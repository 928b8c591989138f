package persistence

import (
	"context"
	"crypto/sha256"

	"catbird/conversation"
)

// Bookmark is what a device has verified about the members of a conversation, for the other devices of
// its account. The server reads neither Data nor Roster.
type Bookmark struct {
	Data, Roster []byte
	// RosterHash stands in for an empty Roster. It is the SHA-256 of the roster in another account's bookmark.
	RosterHash []byte
}

// Hash returns the SHA-256 of the roster.
func (b Bookmark) Hash() []byte {
	if len(b.Roster) == 0 {
		return b.RosterHash
	}
	sum := sha256.Sum256(b.Roster)
	return sum[:]
}

// Bookmarks stores the newest bookmark of each account in each conversation, until the account leaves
// it. Equal rosters of a conversation are stored once.
type Bookmarks interface {
	// PutBookmark replaces the bookmark of the caller's account. It returns ConvoNotFound, NotMember or
	// NotAccepted unless the caller is a member who has accepted, and [ErrNoRoster] for an unknown RosterHash.
	PutBookmark(ctx context.Context, convo, caller string, b Bookmark) error
	// Bookmark returns the bookmark of the caller's account, or [ErrNoBookmark].
	Bookmark(ctx context.Context, convo, caller string) (Bookmark, error)
}

// ErrNoRoster is returned to clients that must send the whole roster.
var ErrNoRoster = conversation.NewError(conversation.BookmarkNotFound, "no other account's bookmark has this roster")

// ErrNoBookmark is returned to clients whose account has no bookmark in a conversation.
var ErrNoBookmark = conversation.NewError(conversation.BookmarkNotFound, "your account has no bookmark in this conversation")
