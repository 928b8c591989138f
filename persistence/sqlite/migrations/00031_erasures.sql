-- Erasures of accounts that are not finished.

-- +goose Up
CREATE TABLE catbird_erasures (
    account      TEXT    PRIMARY KEY,
    requested_at INTEGER NOT NULL,
    due_at       INTEGER NOT NULL, -- from when any node may take it
    holder       TEXT    NOT NULL DEFAULT '',
    step         TEXT    NOT NULL DEFAULT '',
    position     TEXT    NOT NULL DEFAULT '',
    seq          INTEGER NOT NULL DEFAULT 0
) STRICT, WITHOUT ROWID;

CREATE INDEX catbird_members_account ON members (user_did);
