package sqlite

import (
	"database/sql"

	"catbird/persistence"
)

const listDecisions = `SELECT account, action, decided_at FROM catbird_decisions
		WHERE (account, subject) > (@account, @subject) ORDER BY account, subject LIMIT @limit`

// selectDecisions is ListDecisions for a [Reader], whose database may be of any release.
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

// resetRecordLocationSQL returns the statement for a restored database, which can get the path and the inode of its
// original. Backups of earlier releases lack the table.
const resetRecordLocationSQL = `SELECT 'UPDATE main.catbird_versions SET version = 1 WHERE name = ''record_location'''
	FROM main.sqlite_schema WHERE name = 'catbird_versions'`
