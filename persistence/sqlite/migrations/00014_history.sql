-- Earlier periods of membership with their welcomes, and the history of devices. Triggers write
-- the history, so that it stays complete after a rollback to an earlier version.

-- +goose Up

-- The periods of a membership before the one in members. from_seq and to_seq are inclusive.
CREATE TABLE catbird_periods (
    convo_id   TEXT    NOT NULL,
    member_did TEXT    NOT NULL,
    from_seq   INTEGER NOT NULL,
    to_seq     INTEGER NOT NULL,
    PRIMARY KEY (convo_id, member_did, from_seq)
) STRICT, WITHOUT ROWID;

-- +goose StatementBegin
CREATE TRIGGER catbird_keep_period AFTER UPDATE OF catbird_joined_seq ON members
    WHEN OLD.catbird_left_seq < NEW.catbird_joined_seq
BEGIN
    INSERT INTO catbird_periods (convo_id, member_did, from_seq, to_seq)
    VALUES (OLD.convo_id, OLD.member_did, coalesce(OLD.catbird_joined_seq, 0), OLD.catbird_left_seq) ON CONFLICT DO NOTHING;
END;
-- +goose StatementEnd

-- catbird_past: the welcome is unconfirmed and belongs to a period that has ended. Such a row is
-- consumed without a consumed_at, so that earlier versions neither return nor delete it.
ALTER TABLE welcome_messages ADD COLUMN catbird_past INTEGER NOT NULL DEFAULT 0;
CREATE INDEX catbird_welcomes_past_device ON welcome_messages (recipient_did, catbird_device, convo_id) WHERE catbird_past;
CREATE INDEX catbird_welcomes_past ON welcome_messages (created_at) WHERE catbird_past;

-- NULL if unknown.
ALTER TABLE catbird_devices ADD COLUMN registered_at INTEGER;
ALTER TABLE catbird_devices ADD COLUMN last_seen_at INTEGER;

-- The newest 1,000 removals of each account. A device that is registered again keeps its row.
CREATE TABLE catbird_removed_devices (
    account TEXT    NOT NULL,
    did     TEXT    NOT NULL,
    id      TEXT    NOT NULL,
    number  INTEGER NOT NULL, -- increases with each removal in the account
    PRIMARY KEY (account, did, id)
) STRICT, WITHOUT ROWID;

-- +goose StatementBegin
CREATE TRIGGER catbird_device_removed AFTER DELETE ON catbird_devices
BEGIN
    REPLACE INTO catbird_removed_devices (account, did, id, number)
    SELECT OLD.account, OLD.did, OLD.id, coalesce(max(number), 0) + 1 FROM catbird_removed_devices WHERE account = OLD.account;
    DELETE FROM catbird_removed_devices WHERE account = OLD.account AND number <= (
        SELECT number FROM catbird_removed_devices WHERE account = OLD.account ORDER BY number DESC LIMIT 1 OFFSET 1000);
END;
-- +goose StatementEnd
