-- When a member has archived a conversation, or NULL.

-- +goose NO TRANSACTION
-- +goose Up

ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_archived_at timestamptz;
