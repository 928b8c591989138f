-- Direct conversations.

-- +goose NO TRANSACTION
-- +goose Up

-- The two sorted DIDs, separated by a space. NULL for all other conversations.
ALTER TABLE conversations ADD COLUMN IF NOT EXISTS catbird_direct text;

SET lock_timeout = 0;

DROP INDEX CONCURRENTLY IF EXISTS catbird_conversations_direct;
CREATE INDEX CONCURRENTLY catbird_conversations_direct ON conversations (catbird_direct) WHERE catbird_direct IS NOT NULL;

RESET lock_timeout;
