-- A reinstalled device keeps its id. Members learn from replaced_at that its key may have changed.

-- +goose NO TRANSACTION
-- +goose Up

ALTER TABLE catbird_devices ADD COLUMN IF NOT EXISTS replaced_at timestamptz;

CREATE OR REPLACE TRIGGER catbird_note_reinstall AFTER UPDATE OF replaced_at ON catbird_devices FOR EACH ROW
	EXECUTE FUNCTION catbird_note_device();
