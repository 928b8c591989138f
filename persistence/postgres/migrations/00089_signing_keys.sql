-- The keys in the DID documents of accounts that had a session, for an outage of the PLC directory.

-- +goose Up

CREATE TABLE IF NOT EXISTS catbird_signing_keys (
	account    text PRIMARY KEY,
	key        text NOT NULL,
	fetched_at timestamptz NOT NULL
);
CREATE INDEX IF NOT EXISTS catbird_signing_keys_age ON catbird_signing_keys (fetched_at);
