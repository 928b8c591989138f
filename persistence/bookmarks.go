package persistence

import (
	"context"

	"catbird/conversation"
)

// Bookmark is what a device has verified about the members of a conversation, for the other devices of
// its account. The server reads neither field.
type Bookmark struct{ Data, Roster []byte }

// Bookmarks stores the newest bookmark of each account in each conversation, until the account leaves
// it. Equal rosters of a conversation are stored once.
type Bookmarks interface {
	// PutBookmark replaces the bookmark of the caller's account. It returns ConvoNotFound, NotMember or
	// NotAccepted unless the caller is a member who has accepted.
	PutBookmark(ctx context.Context, convo, caller string, b Bookmark) error
	// Bookmark returns the bookmark of the caller's account, or [ErrNoBookmark].
	Bookmark(ctx context.Context, convo, caller string) (Bookmark, error)
}

// ErrNoBookmark is returned to clients whose account has no bookmark in a conversation.
var ErrNoBookmark = conversation.NewError(conversation.BookmarkNotFound, "your account has no bookmark in this conversation")
