-- sent_at is the time of the deleted message. Those who have left since then get the notice too.

-- +goose Up

ALTER TABLE catbird_notices ADD COLUMN sent_at INTEGER;
