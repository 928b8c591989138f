-- catbird_rev: the number of writes to the conversation. Events are applied in this order
-- (package events).

-- +goose Up
ALTER TABLE conversations ADD COLUMN catbird_rev INTEGER NOT NULL DEFAULT 0;
