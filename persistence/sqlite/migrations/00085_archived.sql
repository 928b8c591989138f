-- When a member has archived a conversation, or NULL.

-- +goose Up

ALTER TABLE members ADD COLUMN catbird_archived_at INTEGER;
