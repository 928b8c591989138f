package sqlstore

import (
	"context"

	"catbird/persistence"
)

// ListDecisions returns a page of the decisions.
func (s *Store) ListDecisions(ctx context.Context, after persistence.DecisionKey, limit int) ([]persistence.Decision, error) {
	return s.all[persistence.Decision](ctx, "list decisions", Read,
		`SELECT account, action, decided_at FROM catbird_decisions WHERE (account, subject) > (@account, @subject) ORDER BY account, subject LIMIT @limit`,
		Args{"account": after.Account, "subject": after.Subject, "limit": limit})
}

// DecisionsVersion returns a value that changes with the decisions.
func (s *Store) DecisionsVersion(ctx context.Context) (persistence.DecisionsVersion, error) {
	return s.one[persistence.DecisionsVersion](ctx, "check the decisions", Read, `SELECT version FROM catbird_versions WHERE name = 'catbird_decisions'`, nil)
}

// ApplyDecision repeats a decision that the database has lost. It lists the decision first. Of several nodes, only one
// then carries it out, and the triggers find nothing to add.
func (s *Store) ApplyDecision(ctx context.Context, d persistence.Decision) error {
	args := Args{"account": d.Account, "subject": d.Action.Subject(), "action": string(d.Action), "at": d.At, "reason": persistence.RestoredBanReason}
	var listed int64
	list := newBatch(args).count(&listed, `
		INSERT INTO catbird_decisions AS d VALUES (@account, @subject, @action, @at)
		ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = excluded.decided_at WHERE d.decided_at < excluded.decided_at`)
	return s.db.Transact(ctx, "repeat a decision", Idempotent, list, func() (*Batch, error) {
		b := newBatch(args)
		switch {
		case listed == 0:
			return nil, nil
		case d.Action == persistence.ActionBan:
			b.exec(`INSERT INTO catbird_bans (account, reason, created_at) VALUES (@account, @reason, @at) ON CONFLICT DO NOTHING`)
		case d.Action == persistence.ActionUnban:
			b.exec(`DELETE FROM catbird_bans WHERE account = @account`)
		case d.Action.Subject() == persistence.SubjectErasure:
			b.exec(`INSERT INTO catbird_erasures (account, requested_at, due_at) VALUES (@account, @at, now()) ON CONFLICT DO NOTHING`,
				`DELETE FROM catbird_access_tokens WHERE account = @account`)
		}
		return b, nil
	})
}

// RecordLocation returns where the database last had all decisions of the record.
func (s *Store) RecordLocation(ctx context.Context) (int64, error) {
	return s.one[int64](ctx, "read the location of the record", Read, `SELECT version FROM catbird_versions WHERE name = 'record_location'`, nil)
}

// SaveRecordLocation stores where the database has all decisions of the record.
func (s *Store) SaveRecordLocation(ctx context.Context, hash int64) error {
	return s.exec(ctx, "save the location of the record", Idempotent,
		`INSERT INTO catbird_versions VALUES ('record_location', @hash) ON CONFLICT (name) DO UPDATE SET version = excluded.version`, Args{"hash": hash})
}
