package catbird

import (
	"context"
	"net/url"
	"time"
)

// Notice is a signed deletion or timer. docs/protocol.md describes its content, which the server does not read.
type Notice struct {
	Sender    string    `json:"sender"`
	Admin     bool      `json:"admin"`
	Notice    []byte    `json:"notice"`
	CreatedAt time.Time `json:"createdAt"`
}

// NoticesPage is a page of notices. Cursor is empty on the last one.
type NoticesPage struct {
	Notices []Notice `json:"notices"`
	Cursor  string   `json:"cursor"`
}

// PutNotice stores a notice of the kind "deletion" or "timer".
func (a *Caller) PutNotice(ctx context.Context, convoID, kind string, notice []byte) error {
	body := map[string]any{"convoId": convoID, "kind": kind, "notice": Bytes(notice)}
	return a.c.do(ctx, request{endpoint: "putNotice", did: a.did, body: body, idempotent: true}, nil)
}

// GetNotices returns a page of a conversation's notices of one kind, in no particular order.
func (a *Caller) GetNotices(ctx context.Context, convoID, kind, cursor string) (NoticesPage, error) {
	var out NoticesPage
	query := url.Values{"convoId": {convoID}, "kind": {kind}}
	if cursor != "" {
		query.Set("cursor", cursor)
	}
	err := a.query(ctx, "getNotices", query, &out)
	return out, err
}
