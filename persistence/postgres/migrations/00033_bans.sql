-- Banned accounts, and the stored bytes of accounts that write a lot.

-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_bans (
	account    text PRIMARY KEY,
	reason     text NOT NULL,
	created_at timestamptz NOT NULL
);

-- estimate is counted plus what the account has written since counted_at.
CREATE TABLE IF NOT EXISTS catbird_usage (
	account    text PRIMARY KEY,
	estimate   bigint NOT NULL,
	counted    bigint NOT NULL DEFAULT 0,
	counted_at timestamptz NOT NULL DEFAULT 'epoch'
);
CREATE INDEX IF NOT EXISTS catbird_usage_estimate ON catbird_usage (estimate);
