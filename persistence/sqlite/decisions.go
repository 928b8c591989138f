package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	listDecisions = `SELECT account, action, decided_at FROM catbird_decisions
		WHERE (account, subject) > (@account, @subject) ORDER BY account, subject LIMIT @limit`

	selectDecisionsVersion = `SELECT version FROM catbird_versions WHERE name = 'catbird_decisions'`

	insertDecision = `INSERT INTO catbird_decisions VALUES (@account, @subject, @action, @at)
		ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = excluded.decided_at
		WHERE decided_at < excluded.decided_at`
)

// repeatDecision runs after insertDecision, so the triggers find nothing to add.
var repeatDecision = []string{
	`INSERT INTO catbird_bans (account, reason, created_at) SELECT @account, @reason, @at WHERE @action = 'ban' ON CONFLICT DO NOTHING`,
	`DELETE FROM catbird_bans WHERE account = @account AND @action = 'unban'`,
	`INSERT INTO catbird_erasures (account, requested_at, due_at) SELECT @account, @at, @now WHERE @subject = 'erasure' ON CONFLICT DO NOTHING`,
	`DELETE FROM catbird_access_tokens WHERE account = @account AND @subject = 'erasure'`,
}

// ListDecisions returns a page of the decisions.
func (s *Store) ListDecisions(ctx context.Context, after persistence.DecisionKey, limit int) (out []persistence.Decision, err error) {
	err = s.query(ctx, "list decisions", func(c *conn) error {
		out, err = selectDecisions(c, after, limit)
		return err
	})
	return out, err
}

func selectDecisions(c *conn, after persistence.DecisionKey, limit int) (out []persistence.Decision, err error) {
	err = c.eachRow(func(rows *sql.Rows) error {
		var d persistence.Decision
		var at int64
		err := rows.Scan(&d.Account, &d.Action, &at)
		d.At = fromMicros(at)
		out = append(out, d)
		return err
	}, listDecisions, sql.Named("account", after.Account), sql.Named("subject", after.Subject), sql.Named("limit", limit))
	return out, err
}

// DecisionsVersion returns a value that changes with the decisions.
func (s *Store) DecisionsVersion(ctx context.Context) (v persistence.DecisionsVersion, err error) {
	err = s.query(ctx, "check the decisions", func(c *conn) error { return c.row(selectDecisionsVersion).scan(&v) })
	return v, err
}

// ApplyDecision repeats a decision that the database has lost.
func (s *Store) ApplyDecision(ctx context.Context, d persistence.Decision) error {
	args := []any{
		sql.Named("account", d.Account), sql.Named("subject", d.Action.Subject()), sql.Named("action", string(d.Action)),
		sql.Named("at", micros(d.At)), sql.Named("reason", persistence.RestoredBanReason), namedNow(),
	}
	return s.write(ctx, "repeat a decision", func(c *conn) error {
		if n, err := c.exec(insertDecision, args...); err != nil || n == 0 {
			return err
		}
		_, err := execAll(c, repeatDecision, args...)
		return err
	})
}

// RecordLocation returns where the database last had all decisions of the record.
func (s *Store) RecordLocation(ctx context.Context) (hash int64, err error) {
	err = s.query(ctx, "read the location of the record", func(c *conn) error {
		_, err := c.row(`SELECT version FROM catbird_versions WHERE name = 'record_location'`).found(&hash)
		return err
	})
	return hash, err
}

// SaveRecordLocation stores where the database has all decisions of the record.
func (s *Store) SaveRecordLocation(ctx context.Context, hash int64) error {
	_, err := s.moderate(ctx, "save the location of the record", `REPLACE INTO catbird_versions VALUES ('record_location', @hash)`, sql.Named("hash", hash))
	return err
}

// resetRecordLocationSQL returns the statement for a restored database, which can get the path and the inode of its
// original. Backups of earlier releases lack the table.
const resetRecordLocationSQL = `SELECT 'UPDATE main.catbird_versions SET version = 1 WHERE name = ''record_location'''
	FROM main.sqlite_schema WHERE name = 'catbird_versions'`
