-- Release 0.3 numbered the removals of devices from 1, which reads as times in 1970. They get the time at which the
-- database left that release, and keep their order.

-- +goose Up
UPDATE catbird_removed_devices
SET number = number + (SELECT unixepoch(min(tstamp)) * 1000000 FROM catbird_schema_version WHERE version_id >= 79)
WHERE number < unixepoch('1971-01-01') * 1000000;
