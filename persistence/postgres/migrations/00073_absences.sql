-- getMembers leaves out a device that was not seen for 365 days. Both its absence and its return are changes of members.

-- +goose NO TRANSACTION
-- +goose Up

-- absent_since is the last_seen_at of the latest absence that the cleanup has recorded.
ALTER TABLE catbird_devices ADD COLUMN IF NOT EXISTS absent_since timestamptz;

CREATE OR REPLACE TRIGGER catbird_note_absence AFTER UPDATE OF last_seen_at, absent_since ON catbird_devices FOR EACH ROW
	WHEN (least(OLD.last_seen_at, NEW.last_seen_at) <= clock_timestamp() - interval '8760 hours' OR OLD.absent_since = OLD.last_seen_at)
	EXECUTE FUNCTION catbird_note_device();
