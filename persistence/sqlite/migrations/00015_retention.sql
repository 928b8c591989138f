-- Keeps proposals as long as their commit, and the hashes of used key packages.

-- +goose Up

-- The used key packages whose rows were deleted. hash is SHA-256 in hex.
CREATE TABLE catbird_used_key_packages (
    did        TEXT    NOT NULL,
    hash       TEXT    NOT NULL,
    deleted_at INTEGER NOT NULL,
    PRIMARY KEY (did, hash)
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_used_key_packages_deleted ON catbird_used_key_packages (deleted_at);

-- +goose StatementBegin
CREATE TRIGGER catbird_keep_used_key_package AFTER DELETE ON catbird_key_packages WHEN OLD.consumed
BEGIN
    REPLACE INTO catbird_used_key_packages (did, hash, deleted_at) VALUES (OLD.did, OLD.key_package_hash, unixepoch() * 1000000);
END;
-- +goose StatementEnd

-- A proposal is stored with an expiry in the year 9999, and expires when the commit that ended its
-- epoch is deleted. The statement reads only the rows of that epoch.
-- +goose StatementBegin
CREATE TRIGGER catbird_expire_proposals AFTER DELETE ON messages WHEN OLD.message_type = 'commit'
BEGIN
    UPDATE messages SET expires_at = created_at
    WHERE convo_id = OLD.convo_id AND +expires_at = unixepoch('9999-01-01') * 1000000 AND seq < OLD.seq AND seq > coalesce((
        SELECT seq FROM messages WHERE convo_id = OLD.convo_id AND seq < OLD.seq AND epoch < OLD.epoch - 1 ORDER BY seq DESC LIMIT 1), 0);
END;
-- +goose StatementEnd
