-- push_since: the node may not have reported unread messages from this time on.
-- push_expires_at: from when its successor may report them, if the session has ended.

-- +goose Up
ALTER TABLE catbird_sessions ADD COLUMN push_since INTEGER;
ALTER TABLE catbird_sessions ADD COLUMN push_expires_at INTEGER;
