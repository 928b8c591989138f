-- Removals of devices that were transferred from an embedded database of release 0.3 are dated 1970. They get the time
-- of the upgrade from that release, or of the transfer, and keep their order.

-- +goose Up
UPDATE catbird_removed_devices
SET removed_at = (SELECT min(tstamp)::timestamptz FROM catbird_goose_version WHERE version_id >= 79) + (removed_at - 'epoch')
WHERE removed_at < '1971-01-01';
