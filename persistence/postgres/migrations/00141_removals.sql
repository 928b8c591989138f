-- Which former members were removed, so that admins can tell them from those who have left.

-- +goose NO TRANSACTION
-- +goose Up

-- The catbird_left_seq of the member's last removal. A later departure has a higher one, whichever release writes it.
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_removed_seq bigint;
