package postgres

import (
	"context"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

func (sch schema) presentDevicesSQL() string {
	return `
SELECT l.did, l.id FROM (` + sch.listDevicesSQL() + `) l (did, id)
WHERE (SELECT d.last_seen_at <= now() - make_interval(secs => $2) FROM catbird_devices d
	WHERE d.did = l.did COLLATE "default" AND d.id = l.id COLLATE "default") IS NOT TRUE
ORDER BY 1, 2`
}

// PresentDevices returns the devices of accounts, except those that are absent.
func (s *Store) PresentDevices(ctx context.Context, dids []string) ([]persistence.Device, error) {
	st, err := s.requirePrepared()
	if err != nil {
		return nil, err
	}
	return selectAll[persistence.Device](ctx, s, "list devices", reads, st.presentDevices, dids, conversation.AbsentAfter.Seconds())
}

// recordAbsencesSQL makes the trigger catbird_note_absence record a change in the conversations of absent devices.
const recordAbsencesSQL = `
UPDATE catbird_devices SET absent_since = last_seen_at WHERE (did, id) IN (
	SELECT did, id FROM catbird_devices
	WHERE last_seen_at <= now() - make_interval(secs => @seconds) AND absent_since IS DISTINCT FROM last_seen_at
	ORDER BY last_seen_at LIMIT @limit FOR UPDATE SKIP LOCKED)`

func buildAbsenceIndex(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // it only returns the connection to the pool
	seen := index{name: "catbird_devices_seen", table: "catbird_devices", definition: `(last_seen_at) WHERE absent_since IS DISTINCT FROM last_seen_at`}
	return seen.build(ctx, conn)
}
