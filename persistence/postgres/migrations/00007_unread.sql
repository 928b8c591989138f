-- Makes the cost of unread counts independent of the number of members. The unread
-- count of a member up to catbird_folded_seq is
-- catbird_messages - catbird_own - catbird_read.
--
-- catbird_messages: number of application messages in the conversation. NULL means that the
-- unread counts are in members.unread_count for the legacy server, which may also write
-- to the log without updating this row.
-- catbird_legacy_rows: false if the log has no rows of the legacy server.
-- catbird_own: how many of the messages the member has sent.
-- catbird_read: how many messages by others the member has read, or were sent before the
-- member joined.

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE conversations
	ADD COLUMN IF NOT EXISTS catbird_messages    bigint,
	ADD COLUMN IF NOT EXISTS catbird_legacy_rows boolean;

ALTER TABLE members
	ADD COLUMN IF NOT EXISTS catbird_own  bigint,
	ADD COLUMN IF NOT EXISTS catbird_read bigint;
