-- Banned accounts, and the stored bytes of accounts that write a lot.
-- PostgreSQL's migration of the same number describes the columns.

-- +goose Up
CREATE TABLE catbird_bans (
    account    TEXT    PRIMARY KEY,
    created_at INTEGER NOT NULL,
    reason     TEXT    NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE catbird_usage (
    account    TEXT    PRIMARY KEY,
    estimate   INTEGER NOT NULL,
    counted    INTEGER NOT NULL DEFAULT 0,
    counted_at INTEGER NOT NULL DEFAULT 0
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_usage_estimate ON catbird_usage (estimate);
