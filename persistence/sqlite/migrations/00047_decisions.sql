-- The last ban or unban, and the last erasure, of each account.
-- PostgreSQL's migration of the same number describes the columns and the triggers.

-- +goose Up
CREATE TABLE catbird_decisions (
    account    TEXT    NOT NULL,
    subject    TEXT    NOT NULL,
    action     TEXT    NOT NULL,
    decided_at INTEGER NOT NULL,
    PRIMARY KEY (account, subject)
) STRICT, WITHOUT ROWID;

-- +goose StatementBegin
CREATE TRIGGER catbird_record_ban AFTER INSERT ON catbird_bans
BEGIN
    INSERT INTO catbird_decisions VALUES (NEW.account, 'ban', 'ban', NEW.created_at)
    ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = max(excluded.decided_at, decided_at + 1)
    WHERE action <> excluded.action;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_record_unban AFTER DELETE ON catbird_bans
BEGIN
    UPDATE catbird_decisions SET action = 'unban', decided_at = max(CAST(unixepoch('subsec') * 1000000 AS INTEGER), decided_at + 1)
    WHERE account = OLD.account AND subject = 'ban' AND action = 'ban';
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_record_erasure AFTER INSERT ON catbird_erasures
BEGIN
    INSERT INTO catbird_decisions VALUES (NEW.account, 'erasure', 'erase', NEW.requested_at)
    ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = excluded.decided_at
    WHERE decided_at < excluded.decided_at;
END;
-- +goose StatementEnd

INSERT INTO catbird_decisions SELECT account, 'ban', 'ban', created_at FROM catbird_bans;
INSERT INTO catbird_decisions SELECT account, 'erasure', 'erase-before-upgrade', requested_at FROM catbird_erasures;

INSERT OR IGNORE INTO catbird_decisions
SELECT account, 'erasure', 'erase-before-upgrade', revoked_until * 1000000 FROM catbird_revocations r
WHERE NOT EXISTS (SELECT 1 FROM catbird_devices d WHERE d.account = r.account)
    AND NOT EXISTS (SELECT 1 FROM catbird_uploads u WHERE u.account = r.account AND NOT u.deleted)
    AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = r.account)
    AND NOT EXISTS (SELECT 1 FROM members m WHERE m.user_did = r.account);
