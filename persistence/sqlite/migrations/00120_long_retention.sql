-- New installations keep messages and files for a year by default, and delete old ones early when space runs out.

-- +goose Up

-- It has a row if this database was created with that default. Prepare writes the row before the first migration,
-- because afterward a new database looks like an old one without messages.
CREATE TABLE IF NOT EXISTS catbird_long_retention (id INTEGER PRIMARY KEY) STRICT;

-- 1 if the message was stored under that default, otherwise NULL. Its expiry cannot show this, because an operator can
-- also set a year.
ALTER TABLE messages ADD COLUMN catbird_evictable INTEGER;
CREATE INDEX catbird_messages_evictable ON messages (created_at) WHERE catbird_evictable;
