package catbird

import "context"

// ArchiveConvo sets the account's ArchivedAt of a conversation to the server's time.
func (a *Caller) ArchiveConvo(ctx context.Context, convoID string) error {
	return a.c.do(ctx, request{endpoint: "archiveConvo", did: a.did, body: map[string]any{"convoId": convoID}, idempotent: true}, nil)
}

// UnarchiveConvo removes it.
func (a *Caller) UnarchiveConvo(ctx context.Context, convoID string) error {
	return a.c.do(ctx, request{endpoint: "unarchiveConvo", did: a.did, body: map[string]any{"convoId": convoID}, idempotent: true}, nil)
}
