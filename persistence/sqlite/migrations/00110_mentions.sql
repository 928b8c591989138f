-- Mutes that let mentions through.

-- +goose Up

-- It counts only in the row whose catbird_muted applies. NULL is false.
ALTER TABLE members ADD COLUMN catbird_except_mentions INTEGER;
