package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// DirectConvo returns the ID of the live direct conversation of two accounts, or "".
func (s *Store) DirectConvo(ctx context.Context, caller, other string) (string, error) {
	return s.one[string](ctx, "find a direct conversation", Read, `
		SELECT c.id FROM conversations c WHERE c.catbird_direct = @pair AND NOT `+convoReplaced+`
			AND (SELECT count(*) FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL) >= 2
			AND (SELECT {visible} FROM members m WHERE m.convo_id = c.id AND m.member_did = @caller) IS NOT FALSE
		ORDER BY c.id LIMIT 1`,
		Args{"pair": string(conversation.NewPair(caller, other)), "caller": caller})
}

// Reachable returns the DIDs that have a key package for the caller.
func (s *Store) Reachable(ctx context.Context, q persistence.KeyPackagesQuery) ([]string, error) {
	return s.all[string](ctx, "find reachable accounts", Read, `
		SELECT u.did FROM unnest(@dids) WITH ORDINALITY u (did, n)
		WHERE (SELECT true FROM {key_packages} k WHERE k.did = u.did AND (@suite = '' OR k.cipher_suite = @suite)
				AND k.consumed IS NOT TRUE AND (k.expires_at > now()) IS TRUE LIMIT 1)
			AND (SELECT true FROM catbird_blocks b WHERE b.account = split_part(u.did, '#', 1) AND b.blocked = @caller) IS NULL
		ORDER BY u.n`,
		Args{"dids": q.DIDs, "suite": q.CipherSuite, "caller": conversation.Account(q.Caller)})
}
