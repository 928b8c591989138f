-- The total size of the uploads that are not deleted, for UPLOAD_TOTAL_BYTES.

-- +goose Up
-- The total is the sum of all rows. A transaction changes any row that is not locked, or adds one, so it never waits.
CREATE TABLE IF NOT EXISTS catbird_upload_bytes (
	id    uuid   PRIMARY KEY DEFAULT gen_random_uuid(),
	bytes bigint NOT NULL
);

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_count_upload_bytes() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
	change bigint;
BEGIN
	IF TG_OP = 'INSERT' THEN
		SELECT coalesce(sum(size), 0) INTO change FROM added WHERE NOT deleted;
	ELSE
		change := -OLD.size;
	END IF;
	IF change <> 0 THEN
		UPDATE catbird_upload_bytes SET bytes = bytes + change WHERE id = (SELECT id FROM catbird_upload_bytes LIMIT 1 FOR UPDATE SKIP LOCKED);
		IF NOT FOUND THEN
			INSERT INTO catbird_upload_bytes (bytes) VALUES (change);
		END IF;
	END IF;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_uploads_added ON catbird_uploads;
CREATE TRIGGER catbird_uploads_added AFTER INSERT ON catbird_uploads REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION catbird_count_upload_bytes();
DROP TRIGGER IF EXISTS catbird_upload_deleted ON catbird_uploads;
CREATE TRIGGER catbird_upload_deleted AFTER UPDATE OF deleted ON catbird_uploads FOR EACH ROW WHEN (NEW.deleted AND NOT OLD.deleted) EXECUTE FUNCTION catbird_count_upload_bytes();

DELETE FROM catbird_upload_bytes;
INSERT INTO catbird_upload_bytes (bytes) SELECT sum(size) FROM catbird_uploads WHERE NOT deleted HAVING count(*) > 0;
