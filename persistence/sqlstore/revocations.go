package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// RevokeTokens records a revocation. It waits for the writes that have read the previous one.
func (s *Store) RevokeTokens(ctx context.Context, did string, until int64) error {
	account := conversation.Account(did)
	return s.db.Run(ctx, "revoke tokens", Change, newBatch(Args{"account": account, "until": until}).lockDevices(account).exec(`
		INSERT INTO catbird_revocations AS r (account, revoked_until) VALUES (@account, @until)
		ON CONFLICT (account) DO UPDATE SET revoked_until = greatest(r.revoked_until, excluded.revoked_until)`))
}

// RevokedUntil returns the last revoked second of an account.
func (s *Store) RevokedUntil(ctx context.Context, account string) (int64, error) {
	found, err := s.lookUp[int64](ctx, "find a revocation", `SELECT revoked_until FROM catbird_revocations WHERE account = @account`, Args{"account": account})
	if len(found) == 0 {
		return 0, err
	}
	return found[0], nil
}

// DeleteAccessTokens deletes one token of an account, or all of them.
func (s *Store) DeleteAccessTokens(ctx context.Context, account string, hash []byte) ([]persistence.AccessToken, error) {
	return s.all[persistence.AccessToken](ctx, "delete access tokens", Change,
		`DELETE FROM catbird_access_tokens WHERE account = @account AND (@hash IS NULL OR hash = @hash) RETURNING hash, did`,
		Args{"account": account, "hash": hash})
}

// DeleteOtherAccessTokens deletes all tokens of an account but one.
func (s *Store) DeleteOtherAccessTokens(ctx context.Context, account string, keep []byte) ([]persistence.AccessToken, error) {
	return s.all[persistence.AccessToken](ctx, "delete access tokens", Change,
		`DELETE FROM catbird_access_tokens WHERE account = @account AND hash IS DISTINCT FROM @keep RETURNING hash, did`,
		Args{"account": account, "keep": keep})
}

// RemovedDevices returns the devices of did that were removed and have not registered again.
func (s *Store) RemovedDevices(ctx context.Context, did string) ([]string, error) {
	return s.all[string](ctx, "list removed devices", Read, `
		SELECT r.id FROM catbird_removed_devices r WHERE r.account = @account AND r.did = @did
			AND (SELECT true FROM catbird_devices d WHERE d.did = r.did AND d.id = r.id) IS NULL
		UNION ALL SELECT id FROM catbird_devices d WHERE did = @did AND NOT {registered}`,
		Args{"account": conversation.Account(did), "did": did})
}
