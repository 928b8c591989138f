-- catbird_read_seq: the member has read the messages up to this seq, and no later one.
-- catbird_read_count: the value of catbird_read for which that holds. Earlier releases raise only
-- catbird_read, which makes the position unknown until the next mark.

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE members
	ADD COLUMN IF NOT EXISTS catbird_read_seq   bigint,
	ADD COLUMN IF NOT EXISTS catbird_read_count bigint;
