-- The name of a device, which only its own account sees.

-- +goose NO TRANSACTION
-- +goose Up

ALTER TABLE catbird_devices ADD COLUMN IF NOT EXISTS name text;
