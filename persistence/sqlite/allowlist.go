package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	setAccess = `INSERT INTO catbird_decisions VALUES (@account, 'access', @action, @now)
		ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = max(excluded.decided_at, decided_at + 1)`

	listAccess = `SELECT account, action, decided_at FROM catbird_decisions
		WHERE account > @after AND subject = 'access' ORDER BY account LIMIT @limit`

	// mayInvite is an SQL condition on the row a of catbird_admissions. It is true if the row's account may invite.
	mayInvite = `EXISTS (SELECT 1 FROM catbird_decisions d WHERE d.account = a.account AND d.subject = 'access' AND d.decided_at = a.may_invite_at)`

	allowInviting = `INSERT INTO catbird_admissions (account, may_invite_at)
		SELECT account, decided_at FROM catbird_decisions WHERE account = @account AND subject = 'access' AND action = 'allow'
		ON CONFLICT (account) DO UPDATE SET may_invite_at = excluded.may_invite_at`

	allowVisitor = `INSERT INTO catbird_decisions SELECT @account, 'access', 'allow', @now FROM catbird_admissions a
		WHERE a.account = @inviter AND ` + mayInvite + ` AND NOT EXISTS (SELECT 1 FROM catbird_bans WHERE account = @account) ON CONFLICT DO NOTHING`

	insertAdmission = `INSERT INTO catbird_admissions (account, invited_by) VALUES (@account, @inviter) ON CONFLICT DO NOTHING`

	selectAdmissions = `
		SELECT coalesce((SELECT action FROM catbird_decisions WHERE account = u.value AND subject = 'access'), ''), ` + mayInvite + `, coalesce(a.invited_by, '')
		FROM json_each(?1) u LEFT JOIN catbird_admissions a ON a.account = u.value ORDER BY u.key`
)

// SetAccess allows or disallows an account.
func (s *Store) SetAccess(ctx context.Context, account string, action persistence.Action) error {
	_, err := s.moderate(ctx, "allow or disallow an account", setAccess, sql.Named("account", account), sql.Named("action", string(action)), namedNow())
	return err
}

// ListAccess returns a page of the allowed and disallowed accounts.
func (s *Store) ListAccess(ctx context.Context, after string, limit int) ([]persistence.Decision, error) {
	return queryAll(ctx, s, "list allowed accounts", func(d *persistence.Decision) []any {
		return []any{&d.Account, &d.Action, (*storedTime)(&d.At)}
	}, listAccess, sql.Named("after", after), sql.Named("limit", limit))
}

// AllowInviting lets an allowed account invite.
func (s *Store) AllowInviting(ctx context.Context, account string) error {
	_, err := s.moderate(ctx, "let an account invite", allowInviting, sql.Named("account", account))
	return err
}

// AdmitVisitor allows an account that has used a link.
func (s *Store) AdmitVisitor(ctx context.Context, account, inviter string) error {
	args := []any{sql.Named("account", account), sql.Named("inviter", inviter), namedNow()}
	return s.write(ctx, "allow a visitor", func(c *conn) error {
		if n, err := c.exec(allowVisitor, args...); err != nil || n == 0 {
			return err
		}
		_, err := c.exec(insertAdmission, args...)
		return err
	})
}

// Admissions returns the entries of accounts.
func (s *Store) Admissions(ctx context.Context, accounts []string) ([]persistence.Admission, error) {
	return queryAll(ctx, s, "read admissions", func(a *persistence.Admission) []any { return []any{&a.Access, &a.MayInvite, &a.InvitedBy} },
		selectAdmissions, jsonList(append([]string{}, accounts...)))
}

// IsPrivate reports whether the service is recorded as private.
func (s *Store) IsPrivate(ctx context.Context) (bool, error) {
	rows, err := queryAll(ctx, s, "read whether the service is private", oneField[int64], `SELECT id FROM catbird_private_service`)
	return len(rows) > 0, err
}

// SetPrivate records whether the service is private.
func (s *Store) SetPrivate(ctx context.Context, private bool) error {
	statement := `DELETE FROM catbird_private_service WHERE id = 1`
	if private {
		statement = `INSERT OR IGNORE INTO catbird_private_service VALUES (1)`
	}
	_, err := s.moderate(ctx, "record whether the service is private", statement)
	return err
}
