-- What a push may contain, and which members are due a push about a deletion.

-- +goose Up

-- max_size is 0 unless the device has asked for entries and for pushes about deletions.
ALTER TABLE catbird_push_subscriptions ADD COLUMN max_size INTEGER NOT NULL DEFAULT 0;
-- A member who has muted the conversation may still have a notification of an earlier message.
ALTER TABLE members ADD COLUMN catbird_muted_at INTEGER;
-- The mark lets deletions at several nodes share one push.
ALTER TABLE members ADD COLUMN catbird_retracted_at INTEGER;
