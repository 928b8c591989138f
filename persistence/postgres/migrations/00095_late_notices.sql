-- A deletion is late if its sender could no longer send a message. getConvos announces it instead.

-- +goose Up

ALTER TABLE catbird_notices ADD COLUMN IF NOT EXISTS late boolean NOT NULL DEFAULT false;
CREATE INDEX IF NOT EXISTS catbird_notices_late ON catbird_notices (convo_id, created_at) WHERE late;
