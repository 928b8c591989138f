package catbird

import (
	"context"
	"time"
)

// Tombstone is what remains of a message that was deleted or has disappeared.
type Tombstone struct {
	Seq       int64     `json:"seq"`
	Sender    string    `json:"sender"`
	Epoch     int64     `json:"epoch"`
	CreatedAt time.Time `json:"createdAt"`
}

// DeleteMessages deletes the content of up to 100 application messages, all or none. The caller must
// be their sender or an admin. Unknown seqs are ignored.
func (a *Caller) DeleteMessages(ctx context.Context, convoID string, seqs ...int64) error {
	in := struct {
		ConvoID string  `json:"convoId"`
		Seqs    []int64 `json:"seqs"`
	}{convoID, seqs}
	return a.c.do(ctx, request{endpoint: "deleteMessages", did: a.did, body: in, idempotent: true}, nil)
}
