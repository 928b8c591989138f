-- The last change of each member's entry in getMembers. Triggers write it, so that it stays complete
-- after a rollback to an earlier release.

-- +goose Up

-- number increases with each change in the conversation. member_did is empty for members whose rows were deleted.
CREATE TABLE catbird_member_changes (
    convo_id   TEXT    NOT NULL,
    member_did TEXT    NOT NULL,
    number     INTEGER NOT NULL,
    PRIMARY KEY (convo_id, member_did)
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_member_changes_order ON catbird_member_changes (convo_id, number);

-- +goose StatementBegin
CREATE TRIGGER catbird_note_member AFTER INSERT ON members
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM (SELECT NEW.convo_id AS convo_id, NEW.member_did AS member_did) m WHERE true
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_note_member_update AFTER UPDATE OF joined_at, left_at, catbird_invited, catbird_added_by ON members
    WHEN (OLD.joined_at, OLD.left_at, OLD.catbird_invited, OLD.catbird_added_by) IS NOT (NEW.joined_at, NEW.left_at, NEW.catbird_invited, NEW.catbird_added_by)
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM (SELECT NEW.convo_id AS convo_id, NEW.member_did AS member_did) m WHERE true
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_note_member_delete AFTER DELETE ON members
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM (SELECT OLD.convo_id AS convo_id, '' AS member_did) m WHERE true
    ON CONFLICT DO UPDATE SET number = excluded.number;
    DELETE FROM catbird_member_changes WHERE convo_id = OLD.convo_id AND member_did = OLD.member_did;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_note_device AFTER INSERT ON catbird_devices
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM members m WHERE m.member_did = NEW.did AND m.left_at IS NULL
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_note_device_delete AFTER DELETE ON catbird_devices
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM members m WHERE m.member_did = OLD.did AND m.left_at IS NULL
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd

-- A block hides the devices of an invitee from the account that has invited it.
-- +goose StatementBegin
CREATE TRIGGER catbird_note_block AFTER INSERT ON catbird_blocks
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM members m WHERE m.user_did = NEW.account AND m.catbird_invited AND substr(m.catbird_added_by, 1, instr(m.catbird_added_by || '#', '#') - 1) = NEW.blocked
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_note_block_delete AFTER DELETE ON catbird_blocks
BEGIN
    INSERT INTO catbird_member_changes (convo_id, member_did, number)
    SELECT m.convo_id, m.member_did, (SELECT coalesce(max(number), 0) + 1 FROM catbird_member_changes x WHERE x.convo_id = m.convo_id)
    FROM members m WHERE m.user_did = OLD.account AND m.catbird_invited AND substr(m.catbird_added_by, 1, instr(m.catbird_added_by || '#', '#') - 1) = OLD.blocked
    ON CONFLICT DO UPDATE SET number = excluded.number;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_forget_changes AFTER DELETE ON conversations
BEGIN
    DELETE FROM catbird_member_changes WHERE convo_id = OLD.id;
END;
-- +goose StatementEnd
