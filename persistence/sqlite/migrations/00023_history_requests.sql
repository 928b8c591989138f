-- The mailbox through which two devices of an account agree on a transfer of history.

-- +goose Up

-- requester and responder are device ids. The last four columns are written at most once.
CREATE TABLE catbird_history_requests (
    account       TEXT    NOT NULL,
    did           TEXT    NOT NULL,
    requester     TEXT    NOT NULL,
    id            TEXT    NOT NULL,
    created_at    INTEGER NOT NULL,
    expires_at    INTEGER NOT NULL,
    responder     TEXT,
    responder_key BLOB,
    requester_key BLOB,
    archive       BLOB,
    PRIMARY KEY (account, did, requester)
) STRICT;
CREATE INDEX catbird_history_requests_expiry ON catbird_history_requests (expires_at);
