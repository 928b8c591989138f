-- The number of a removal is its time in microseconds, and still rises with each removal in the
-- account. Earlier removals count as times in 1970.

-- +goose Up

DROP TRIGGER catbird_device_removed;

-- +goose StatementBegin
CREATE TRIGGER catbird_device_removed AFTER DELETE ON catbird_devices
BEGIN
    REPLACE INTO catbird_removed_devices (account, did, id, number)
    SELECT OLD.account, OLD.did, OLD.id, max(coalesce(max(number), 0) + 1000, CAST(unixepoch('subsec') * 1000000 AS INTEGER))
    FROM catbird_removed_devices WHERE account = OLD.account;
    DELETE FROM catbird_removed_devices WHERE account = OLD.account AND number <= (
        SELECT number FROM catbird_removed_devices WHERE account = OLD.account ORDER BY number DESC LIMIT 1 OFFSET 1000);
END;
-- +goose StatementEnd
