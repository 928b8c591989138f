-- Signed deletions and timers, for the devices that cannot read their messages.

-- +goose Up

-- seq is the end of the log when the notice was stored.
CREATE TABLE catbird_notices (
    convo_id   TEXT    NOT NULL,
    kind       TEXT    NOT NULL,
    id         TEXT    NOT NULL,
    sender_did TEXT    NOT NULL,
    account    TEXT    NOT NULL,
    by_admin   INTEGER NOT NULL,
    seq        INTEGER NOT NULL,
    data       BLOB    NOT NULL,
    created_at INTEGER NOT NULL,
    PRIMARY KEY (convo_id, kind, id)
) STRICT;
CREATE INDEX catbird_notices_account ON catbird_notices (account, convo_id, kind);
CREATE INDEX catbird_notices_age ON catbird_notices (created_at) WHERE kind = 'deletion';
CREATE INDEX catbird_notices_timers ON catbird_notices (convo_id, created_at) WHERE kind = 'timer';
