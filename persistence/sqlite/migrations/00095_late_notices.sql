-- A deletion is late if its sender could no longer send a message. getConvos announces it instead.

-- +goose Up

ALTER TABLE catbird_notices ADD COLUMN late INTEGER NOT NULL DEFAULT 0;
CREATE INDEX catbird_notices_late ON catbird_notices (convo_id, created_at) WHERE late;
