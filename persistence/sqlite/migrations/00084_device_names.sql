-- The name of a device, which only its own account sees.

-- +goose Up

ALTER TABLE catbird_devices ADD COLUMN name TEXT;
