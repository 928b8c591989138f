package catbird

import (
	"context"
	"net/url"
)

// Bookmark is what a device has verified about the members of a conversation, for the other devices of
// its account. docs/protocol.md describes the contents, which the server does not read.
type Bookmark struct {
	Bookmark []byte `json:"bookmark"`
	Roster   []byte `json:"roster"`
}

// PutBookmark replaces the account's bookmark in a conversation that it has accepted.
func (a *Caller) PutBookmark(ctx context.Context, convoID string, b Bookmark) error {
	body := map[string]any{"convoId": convoID, "bookmark": Bytes(b.Bookmark), "roster": Bytes(b.Roster)}
	return a.c.do(ctx, request{endpoint: "putBookmark", did: a.did, body: body, idempotent: true}, nil)
}

// GetBookmark returns the account's newest bookmark in a conversation, or the error BookmarkNotFound.
func (a *Caller) GetBookmark(ctx context.Context, convoID string) (Bookmark, error) {
	var out Bookmark
	err := a.query(ctx, "getBookmark", url.Values{"convoId": {convoID}}, &out)
	return out, err
}
