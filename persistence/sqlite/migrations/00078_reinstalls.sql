-- A reinstalled device keeps its id. Members learn from replaced_at that its key may have changed.

-- +goose Up

ALTER TABLE catbird_devices ADD COLUMN replaced_at INTEGER;

-- +goose StatementBegin
CREATE TRIGGER catbird_note_reinstall AFTER UPDATE OF replaced_at ON catbird_devices
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM members m WHERE m.member_did = NEW.did AND m.left_at IS NULL
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd
