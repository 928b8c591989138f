package postgres

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

func (sch schema) presentDevicesSQL() string {
	return `
SELECT l.did, l.id, coalesce(d.replaced_at, d.registered_at) FROM (` + sch.listDevicesSQL() + `) l (did, id)
LEFT JOIN LATERAL (SELECT last_seen_at, registered_at, replaced_at FROM catbird_devices
	WHERE did = l.did COLLATE "default" AND id = l.id COLLATE "default" OFFSET 0) d ON true
WHERE (d.last_seen_at <= now() - make_interval(secs => $2)) IS NOT TRUE
ORDER BY 1, 2`
}

// PresentDevices returns the devices of accounts, except those that are absent.
func (s *Store) PresentDevices(ctx context.Context, dids []string) (devices []persistence.PresentDevice, err error) {
	st, err := s.requirePrepared()
	if err != nil {
		return nil, err
	}
	args := []any{dids, conversation.AbsentAfter.Seconds()}
	err = s.queryRows(ctx, s.main, "list devices", st.presentDevices, args, func() { devices = nil }, func(r pgx.Rows) error {
		var d persistence.PresentDevice
		err := r.Scan(&d.DID, &d.ID, (*utcTime)(&d.InstalledAt))
		devices = append(devices, d)
		return err
	})
	return devices, err
}

// recordAbsencesSQL makes the trigger catbird_note_absence record a change in the conversations of absent devices.
const recordAbsencesSQL = `
UPDATE catbird_devices SET absent_since = last_seen_at WHERE ctid = ANY(ARRAY(
	SELECT ctid FROM catbird_devices
	WHERE last_seen_at <= now() - make_interval(secs => @seconds) AND absent_since IS DISTINCT FROM last_seen_at
	ORDER BY last_seen_at LIMIT @limit FOR UPDATE SKIP LOCKED))`

func buildAbsenceIndex(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // it only returns the connection to the pool
	seen := index{name: "catbird_devices_seen", table: "catbird_devices", definition: `(last_seen_at) WHERE absent_since IS DISTINCT FROM last_seen_at`}
	return seen.build(ctx, conn)
}
