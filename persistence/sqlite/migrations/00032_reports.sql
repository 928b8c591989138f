-- Messages that members have reported. PostgreSQL's migration of the same number describes the columns.

-- +goose Up
CREATE TABLE catbird_reports (
    account    TEXT    NOT NULL,
    id         TEXT    NOT NULL UNIQUE,
    sender     TEXT    NOT NULL,
    convo_id   TEXT    NOT NULL,
    seq        INTEGER NOT NULL,
    sent_at    INTEGER NOT NULL,
    created_at INTEGER NOT NULL,
    closed_at  INTEGER,
    deliver_at INTEGER,
    reason     TEXT    NOT NULL,
    note       TEXT    NOT NULL DEFAULT '',
    content    BLOB    NOT NULL,
    PRIMARY KEY (account, id)
) STRICT;
CREATE INDEX catbird_reports_age ON catbird_reports (created_at, id);
CREATE INDEX catbird_reports_undelivered ON catbird_reports (deliver_at) WHERE deliver_at IS NOT NULL;
