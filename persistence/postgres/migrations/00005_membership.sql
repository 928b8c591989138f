-- catbird_joined_seq: the seq from which a member may read the log; NULL means from the start.

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_joined_seq bigint;
