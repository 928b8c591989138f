-- What a push may contain, and which members are due a push about a deletion.

-- +goose Up

-- max_size is 0 unless the device has asked for entries and for pushes about deletions.
ALTER TABLE catbird_push_subscriptions ADD COLUMN max_size INTEGER NOT NULL DEFAULT 0;
-- A tombstone does not show whether its message was unread, so the deletion has to record that.
ALTER TABLE members ADD COLUMN catbird_retracted_at INTEGER;
