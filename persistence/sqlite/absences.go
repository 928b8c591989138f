package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// PresentDevices returns the devices of accounts, except those that are absent.
func (s *Store) PresentDevices(ctx context.Context, dids []string) ([]persistence.PresentDevice, error) {
	return queryAll(ctx, s, "list devices", func(d *persistence.PresentDevice) []any { return []any{&d.DID, &d.ID, (*storedTime)(&d.InstalledAt)} }, `
		SELECT did, id, coalesce(replaced_at, registered_at) FROM catbird_devices WHERE did IN (SELECT value FROM json_each(?1)) AND (last_seen_at <= ?2) IS NOT TRUE ORDER BY did, id`,
		jsonList(dids), micros(time.Now().Add(-conversation.AbsentAfter)))
}

// recordAbsences makes the trigger catbird_note_absence record a change in the conversations of absent devices.
const recordAbsences = `UPDATE catbird_devices SET absent_since = last_seen_at WHERE (did, id) IN (
		SELECT did, id FROM catbird_devices WHERE last_seen_at <= ?1 AND absent_since IS NOT last_seen_at ORDER BY last_seen_at LIMIT ?2)`
