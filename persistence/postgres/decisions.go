package postgres

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	listDecisionsSQL = `
SELECT account, action, decided_at FROM catbird_decisions WHERE (account, subject) > (@account, @subject) ORDER BY account, subject LIMIT @limit`

	// applyDecisionSQL lists the decision first. Of several nodes, only one then carries it out, and the triggers
	// find nothing to add.
	applyDecisionSQL = `
WITH listed AS (
	INSERT INTO catbird_decisions AS d VALUES (@account, @subject, @action, @at)
	ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = excluded.decided_at
	WHERE d.decided_at < excluded.decided_at RETURNING *
), banned AS (
	INSERT INTO catbird_bans (account, reason, created_at)
	SELECT account, @reason, decided_at FROM listed WHERE action = 'ban' ON CONFLICT DO NOTHING
), unbanned AS (
	DELETE FROM catbird_bans WHERE account = (SELECT account FROM listed WHERE action = 'unban')
), erased AS (
	INSERT INTO catbird_erasures (account, requested_at, due_at)
	SELECT account, decided_at, now() FROM listed WHERE subject = 'erasure' ON CONFLICT DO NOTHING
)
DELETE FROM catbird_access_tokens WHERE account = (SELECT account FROM listed WHERE subject = 'erasure')`
)

// ListDecisions returns a page of the decisions.
func (s *Store) ListDecisions(ctx context.Context, after persistence.DecisionKey, limit int) ([]persistence.Decision, error) {
	return selectAll[persistence.Decision](ctx, s, "list decisions", reads, listDecisionsSQL,
		pgx.NamedArgs{"account": after.Account, "subject": after.Subject, "limit": limit})
}

// DecisionsVersion returns a value that changes with the decisions.
func (s *Store) DecisionsVersion(ctx context.Context) (persistence.DecisionsVersion, error) {
	version, err := s.versionOf(ctx, "check the decisions", "catbird_decisions")
	return persistence.DecisionsVersion(version), err
}

// ApplyDecision repeats a decision that the database has lost.
func (s *Store) ApplyDecision(ctx context.Context, d persistence.Decision) error {
	return s.moderate(ctx, "repeat a decision", applyDecisionSQL, pgx.NamedArgs{
		"account": d.Account, "subject": d.Action.Subject(), "action": string(d.Action), "at": d.At, "reason": persistence.RestoredBanReason,
	})
}

// createTenureSQL never stores 0, which stands for a missing row.
const createTenureSQL = `
INSERT INTO catbird_versions VALUES (@name, uuid_hash_extended(gen_random_uuid(), 0) | 1) ON CONFLICT DO NOTHING`

// Tenure returns a name for this database at an [Address]. It has a random number that the first call stores, so only
// the copies that are made after that call get the same name there.
func (s *Store) Tenure(ctx context.Context, address string) (string, error) {
	name := fmt.Sprintf("address %.12x", sha256.Sum256([]byte(address)))
	number, err := s.versionOf(ctx, "read the tenure", name)
	if err == nil && number == 0 {
		if err = s.moderate(ctx, "begin a tenure", createTenureSQL, pgx.NamedArgs{"name": name}); err == nil {
			number, err = s.versionOf(ctx, "read the tenure", name)
		}
	}
	return fmt.Sprint(address, " ", number), err
}

// RecordLocation returns where the database last had all decisions of the record.
func (s *Store) RecordLocation(ctx context.Context) (int64, error) {
	return s.versionOf(ctx, "read the location of the record", "record_location")
}

const saveRecordLocationSQL = `
INSERT INTO catbird_versions VALUES ('record_location', @hash) ON CONFLICT (name) DO UPDATE SET version = excluded.version`

// SaveRecordLocation stores where the database has all decisions of the record.
func (s *Store) SaveRecordLocation(ctx context.Context, hash int64) error {
	return s.moderate(ctx, "save the location of the record", saveRecordLocationSQL, pgx.NamedArgs{"hash": hash})
}
