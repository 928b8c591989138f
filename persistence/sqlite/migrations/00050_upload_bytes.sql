-- The total size of the uploads that are not deleted, for UPLOAD_TOTAL_BYTES. The table has one row.

-- +goose Up
CREATE TABLE catbird_upload_bytes (bytes INTEGER NOT NULL) STRICT;
INSERT INTO catbird_upload_bytes SELECT coalesce(sum(size), 0) FROM catbird_uploads WHERE NOT deleted;

-- +goose StatementBegin
CREATE TRIGGER catbird_uploads_added AFTER INSERT ON catbird_uploads WHEN NOT NEW.deleted
BEGIN
    UPDATE catbird_upload_bytes SET bytes = bytes + NEW.size;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_upload_deleted AFTER UPDATE OF deleted ON catbird_uploads WHEN NEW.deleted AND NOT OLD.deleted
BEGIN
    UPDATE catbird_upload_bytes SET bytes = bytes - OLD.size;
END;
-- +goose StatementEnd
