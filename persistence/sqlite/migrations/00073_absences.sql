-- getMembers leaves out a device that was not seen for 365 days. Both its absence and its return are changes of members.

-- +goose Up

-- absent_since is the last_seen_at of the latest absence that the cleanup has recorded.
ALTER TABLE catbird_devices ADD COLUMN absent_since INTEGER;
CREATE INDEX catbird_devices_seen ON catbird_devices (last_seen_at) WHERE absent_since IS NOT last_seen_at;

-- +goose StatementBegin
CREATE TRIGGER catbird_note_absence AFTER UPDATE OF last_seen_at, absent_since ON catbird_devices
    WHEN min(OLD.last_seen_at, NEW.last_seen_at) < (unixepoch() + 1 - 365 * 86400) * 1000000 OR OLD.absent_since = OLD.last_seen_at
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM members m WHERE m.member_did = NEW.did AND m.left_at IS NULL
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd
