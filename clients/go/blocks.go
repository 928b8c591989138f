package catbird

import (
	"context"
	"net/url"
	"time"
)

// BlockAccount blocks an account: it gets none of the caller's key packages, and its invitations
// are hidden.
func (a *Caller) BlockAccount(ctx context.Context, did string) error {
	return a.c.do(ctx, request{endpoint: "blockAccount", did: a.did, body: map[string]string{"did": did}, idempotent: true}, nil)
}

// UnblockAccount ends a block. The account's pending invitations appear again.
func (a *Caller) UnblockAccount(ctx context.Context, did string) error {
	return a.c.do(ctx, request{endpoint: "unblockAccount", did: a.did, body: map[string]string{"did": did}, idempotent: true}, nil)
}

// Block is a blocked account.
type Block struct {
	DID       string    `json:"did"`
	CreatedAt time.Time `json:"createdAt"`
}

// Blocks is a page of blocks. Cursor is "" on the last page.
type Blocks struct {
	Blocks []Block `json:"blocks"`
	Cursor string  `json:"cursor"`
}

// GetBlocks returns a page of the accounts that the caller has blocked. limit 0 means the server's
// default, and cursor "" the first page.
func (a *Caller) GetBlocks(ctx context.Context, limit int, cursor string) (out Blocks, err error) {
	q := url.Values{"cursor": {cursor}}
	setInt(q, "limit", limit)
	err = a.query(ctx, "getBlocks", q, &out)
	return out, err
}
