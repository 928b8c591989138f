package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

// mayInvite is true if the account of a, a row of catbird_admissions, may invite.
const mayInvite = `(SELECT d.decided_at = a.may_invite_at FROM catbird_decisions d WHERE d.account = a.account AND d.subject = 'access') IS TRUE`

// SetAccess allows or disallows an account.
func (s *Store) SetAccess(ctx context.Context, account string, action persistence.Action) error {
	return s.exec(ctx, "allow or disallow an account", Idempotent, `
		INSERT INTO catbird_decisions AS d VALUES (@account, 'access', @action, now())
		ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = greatest(excluded.decided_at, d.decided_at + @tick)`,
		Args{"account": account, "action": string(action), "tick": time.Microsecond})
}

// ListAccess returns a page of the allowed and disallowed accounts.
func (s *Store) ListAccess(ctx context.Context, after string, limit int) ([]persistence.Decision, error) {
	return s.all[persistence.Decision](ctx, "list allowed accounts", Read,
		`SELECT account, action, decided_at FROM catbird_decisions WHERE account > @after AND subject = 'access' ORDER BY account LIMIT @limit`,
		Args{"after": after, "limit": limit})
}

// AllowInviting lets an allowed account invite.
func (s *Store) AllowInviting(ctx context.Context, account string) error {
	return s.exec(ctx, "let an account invite", Idempotent, `
		INSERT INTO catbird_admissions (account, may_invite_at)
		SELECT account, decided_at FROM catbird_decisions WHERE account = @account AND subject = 'access' AND action = 'allow'
		ON CONFLICT (account) DO UPDATE SET may_invite_at = excluded.may_invite_at`,
		Args{"account": account})
}

// AdmitVisitor allows an account that has used a link.
func (s *Store) AdmitVisitor(ctx context.Context, account, inviter string) error {
	args := Args{"account": account, "inviter": inviter}
	var allowed int64
	allow := newBatch(args).count(&allowed, `
		INSERT INTO catbird_decisions SELECT @account, 'access', 'allow', now() FROM catbird_admissions a
		WHERE a.account = @inviter AND `+mayInvite+` AND NOT EXISTS (SELECT 1 FROM catbird_bans WHERE account = @account)
		ON CONFLICT DO NOTHING`)
	return s.db.Transact(ctx, "allow a visitor", Idempotent, allow, func() (*Batch, error) {
		if allowed == 0 {
			return nil, nil
		}
		return newBatch(args).exec(`INSERT INTO catbird_admissions (account, invited_by) VALUES (@account, @inviter) ON CONFLICT DO NOTHING`), nil
	})
}

// Admissions returns the entries of accounts.
func (s *Store) Admissions(ctx context.Context, accounts []string) ([]persistence.Admission, error) {
	return s.all[persistence.Admission](ctx, "read admissions", Read, `
		SELECT coalesce((SELECT action FROM catbird_decisions WHERE account = u.account AND subject = 'access'), ''),
			(SELECT `+mayInvite+` FROM catbird_admissions a WHERE a.account = u.account) IS TRUE,
			coalesce((SELECT invited_by FROM catbird_admissions WHERE account = u.account), '')
		FROM unnest(@accounts) WITH ORDINALITY u (account, n) ORDER BY u.n`,
		Args{"accounts": accounts})
}

// IsPrivate reports whether the service is recorded as private.
func (s *Store) IsPrivate(ctx context.Context) (bool, error) {
	return s.one[bool](ctx, "read whether the service is private", Read, `SELECT true FROM catbird_private_service WHERE id = 1`, nil)
}

// SetPrivate records whether the service is private.
func (s *Store) SetPrivate(ctx context.Context, private bool) error {
	sql := `DELETE FROM catbird_private_service WHERE id = 1`
	if private {
		sql = `INSERT INTO catbird_private_service VALUES (1) ON CONFLICT DO NOTHING`
	}
	return s.exec(ctx, "record whether the service is private", Idempotent, sql, nil)
}
