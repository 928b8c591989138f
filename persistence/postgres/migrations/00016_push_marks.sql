-- catbird_sessions.push_since: the node may not have reported unread messages from this time on.
-- catbird_sessions.push_expires_at: from when another node may report them, if the session has ended.

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE catbird_sessions
	ADD COLUMN IF NOT EXISTS push_since      timestamptz,
	ADD COLUMN IF NOT EXISTS push_expires_at timestamptz;
