-- The keys in the DID documents of accounts that had a session, for an outage of the PLC directory.

-- +goose Up

CREATE TABLE catbird_signing_keys (
    account    TEXT    PRIMARY KEY,
    key        TEXT    NOT NULL,
    fetched_at INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_signing_keys_age ON catbird_signing_keys (fetched_at);
