package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	setAccessSQL = `
INSERT INTO catbird_decisions AS d VALUES (@account, 'access', @action, now())
ON CONFLICT (account, subject) DO UPDATE
SET action = excluded.action, decided_at = greatest(excluded.decided_at, d.decided_at + interval '1 microsecond')`

	listAccessSQL = `
SELECT account, action, decided_at FROM catbird_decisions WHERE account > @after AND subject = 'access' ORDER BY account LIMIT @limit`

	// mayInvite is an SQL condition on the row a of catbird_admissions. It is true if the row's account may invite.
	mayInvite = `(SELECT d.decided_at = a.may_invite_at FROM catbird_decisions d WHERE d.account = a.account AND d.subject = 'access') IS TRUE`

	allowInvitingSQL = `
INSERT INTO catbird_admissions (account, may_invite_at)
SELECT account, decided_at FROM catbird_decisions WHERE account = @account AND subject = 'access' AND action = 'allow'
ON CONFLICT (account) DO UPDATE SET may_invite_at = excluded.may_invite_at`

	admitVisitorSQL = `
WITH allowed AS (
	INSERT INTO catbird_decisions SELECT @account::text, 'access', 'allow', now() FROM catbird_admissions a
	WHERE a.account = @inviter AND ` + mayInvite + ` AND NOT EXISTS (SELECT FROM catbird_bans WHERE account = @account)
	ON CONFLICT DO NOTHING RETURNING account
)
INSERT INTO catbird_admissions (account, invited_by) SELECT account, @inviter::text FROM allowed ON CONFLICT DO NOTHING`

	admissionsSQL = `
SELECT coalesce((SELECT action FROM catbird_decisions WHERE account = u.account AND subject = 'access'), ''), ` + mayInvite + `, coalesce(a.invited_by, '')
FROM unnest(@accounts::text[]) WITH ORDINALITY u (account, n)
LEFT JOIN LATERAL (SELECT * FROM catbird_admissions WHERE account = u.account OFFSET 0) a ON true ORDER BY u.n`
)

// SetAccess allows or disallows an account.
func (s *Store) SetAccess(ctx context.Context, account string, action persistence.Action) error {
	return s.moderate(ctx, "allow or disallow an account", setAccessSQL, pgx.NamedArgs{"account": account, "action": string(action)})
}

// ListAccess returns a page of the allowed and disallowed accounts.
func (s *Store) ListAccess(ctx context.Context, after string, limit int) ([]persistence.Decision, error) {
	return selectAll[persistence.Decision](ctx, s, "list allowed accounts", reads, listAccessSQL, pgx.NamedArgs{"after": after, "limit": limit})
}

// AllowInviting lets an allowed account invite.
func (s *Store) AllowInviting(ctx context.Context, account string) error {
	return s.moderate(ctx, "let an account invite", allowInvitingSQL, pgx.NamedArgs{"account": account})
}

// AdmitVisitor allows an account that has used a link.
func (s *Store) AdmitVisitor(ctx context.Context, account, inviter string) error {
	return s.moderate(ctx, "allow a visitor", admitVisitorSQL, pgx.NamedArgs{"account": account, "inviter": inviter})
}

// Admissions returns the entries of accounts.
func (s *Store) Admissions(ctx context.Context, accounts []string) ([]persistence.Admission, error) {
	return selectAll[persistence.Admission](ctx, s, "read admissions", reads, admissionsSQL, pgx.NamedArgs{"accounts": accounts})
}

// IsPrivate reports whether the service is recorded as private.
func (s *Store) IsPrivate(ctx context.Context) (bool, error) {
	rows, err := selectAll[struct{ ID int64 }](ctx, s, "read whether the service is private", reads, `SELECT id FROM catbird_private_service`)
	return len(rows) > 0, err
}

// SetPrivate records whether the service is private.
func (s *Store) SetPrivate(ctx context.Context, private bool) error {
	statement := `DELETE FROM catbird_private_service WHERE id = @id`
	if private {
		statement = `INSERT INTO catbird_private_service VALUES (@id) ON CONFLICT DO NOTHING`
	}
	return s.moderate(ctx, "record whether the service is private", statement, pgx.NamedArgs{"id": 1})
}
