-- catbird_rev: the number of writes to the conversation. Nodes use it to apply notifications in
-- order and to detect lost ones (package events).

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE conversations ADD COLUMN IF NOT EXISTS catbird_rev bigint;
