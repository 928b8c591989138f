-- Revoked tokens. Times are Unix seconds by the clock of the account's token issuer.

-- +goose Up
CREATE TABLE catbird_revocations (
    account       TEXT PRIMARY KEY,
    revoked_until INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The origin of the service token that created the session. NULL in older rows.
ALTER TABLE catbird_access_tokens ADD COLUMN issued INTEGER;
ALTER TABLE catbird_access_tokens ADD COLUMN earliest INTEGER;
ALTER TABLE catbird_access_tokens ADD COLUMN ahead_ms INTEGER;
