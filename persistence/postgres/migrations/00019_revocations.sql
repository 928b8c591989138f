-- Revoked tokens. Times are Unix seconds by the clock of the account's token issuer.

-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_revocations (
	account       text PRIMARY KEY,
	revoked_until bigint NOT NULL
);

-- The origin of the service token that created the session. NULL if an older node has stored the row.
ALTER TABLE catbird_access_tokens
	ADD COLUMN IF NOT EXISTS issued   bigint,
	ADD COLUMN IF NOT EXISTS earliest bigint,
	ADD COLUMN IF NOT EXISTS ahead_ms bigint;
