package catbird

import (
	"context"
	"net/url"
	"time"
)

// Record is one thing that the server stores about an account. docs/api.md says which fields each kind has.
type Record struct {
	Kind     string    `json:"kind"`
	ID       string    `json:"id"`
	ConvoID  string    `json:"convoId"`
	DID      string    `json:"did"`
	OtherDID string    `json:"otherDid"`
	DeviceID string    `json:"deviceId"`
	Text     string    `json:"text"`
	Seq      int64     `json:"seq"`
	Size     int64     `json:"size"`
	Since    time.Time `json:"since"`
	Until    time.Time `json:"until"`
	Data     Bytes     `json:"data"`
}

// Export is a page of records. Cursor is "" on the last page. An earlier page can be empty.
type Export struct {
	Records []Record `json:"records"`
	Cursor  string   `json:"cursor"`
}

// ExportAccount returns a page of what the server stores about the caller's account. limit 0 means the
// server's default, and cursor "" the first page.
func (a *Caller) ExportAccount(ctx context.Context, limit int, cursor string) (out Export, err error) {
	q := url.Values{"cursor": {cursor}}
	setInt(q, "limit", limit)
	err = a.query(ctx, "exportAccount", q, &out)
	return out, err
}

// DeleteAccount starts the erasure of the caller's account, which cannot be undone. account must be its
// DID, as a confirmation. Until the erasure has finished, the account's requests fail with Unavailable.
func (a *Caller) DeleteAccount(ctx context.Context, account string) error {
	return a.c.do(ctx, request{endpoint: "deleteAccount", did: a.did, body: map[string]string{"confirm": "delete " + account}, idempotent: true}, nil)
}
