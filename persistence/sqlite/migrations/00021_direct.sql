-- Direct conversations.

-- +goose Up

-- The two sorted DIDs, separated by a space. NULL for all other conversations.
ALTER TABLE conversations ADD COLUMN catbird_direct TEXT;
CREATE INDEX catbird_conversations_direct ON conversations (catbird_direct) WHERE catbird_direct IS NOT NULL;
