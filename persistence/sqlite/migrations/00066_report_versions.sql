-- Reports with several versions of a message or without proof, and the files that open reports keep.
-- PostgreSQL's migration of the same number describes the columns.

-- +goose Up
ALTER TABLE catbird_reports ADD COLUMN unproven INTEGER NOT NULL DEFAULT 0;
ALTER TABLE catbird_reports ADD COLUMN versions BLOB;

CREATE TABLE catbird_report_files (
    account    TEXT    NOT NULL,
    upload_id  TEXT    NOT NULL,
    report_id  TEXT    NOT NULL REFERENCES catbird_reports (id) ON DELETE CASCADE,
    expires_at INTEGER NOT NULL,
    PRIMARY KEY (account, upload_id, report_id),
    FOREIGN KEY (account, upload_id) REFERENCES catbird_uploads (account, id) ON DELETE CASCADE
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_report_files_report ON catbird_report_files (report_id);

-- An upload expires with its last message or open report.
DROP TRIGGER catbird_attachment_removed;
-- +goose StatementBegin
CREATE TRIGGER catbird_attachment_removed AFTER DELETE ON catbird_attachments
BEGIN
    UPDATE catbird_uploads SET expires_at = max(
        coalesce((SELECT max(a.expires_at) FROM catbird_attachments a WHERE a.account = OLD.account AND a.upload_id = OLD.upload_id), created_at),
        coalesce((SELECT max(f.expires_at) FROM catbird_report_files f WHERE f.account = OLD.account AND f.upload_id = OLD.upload_id), 0))
    WHERE account = OLD.account AND id = OLD.upload_id AND NOT deleted;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_report_file_removed AFTER DELETE ON catbird_report_files
BEGIN
    UPDATE catbird_uploads SET expires_at = max(
        coalesce((SELECT max(a.expires_at) FROM catbird_attachments a WHERE a.account = OLD.account AND a.upload_id = OLD.upload_id), created_at),
        coalesce((SELECT max(f.expires_at) FROM catbird_report_files f WHERE f.account = OLD.account AND f.upload_id = OLD.upload_id), 0))
    WHERE account = OLD.account AND id = OLD.upload_id AND NOT deleted;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_report_closed AFTER UPDATE OF closed_at ON catbird_reports
BEGIN
    DELETE FROM catbird_report_files WHERE report_id = NEW.id;
END;
-- +goose StatementEnd

-- The reports that are already open keep the attachments of their messages.
INSERT INTO catbird_report_files (account, upload_id, report_id, expires_at)
SELECT a.account, a.upload_id, r.id, r.created_at + 90 * 86400 * 1000000
FROM catbird_reports r JOIN catbird_attachments a ON a.convo_id = r.convo_id AND a.seq = r.seq
WHERE r.closed_at IS NULL AND a.expires_at > unixepoch() * 1000000;
UPDATE catbird_uploads AS u SET key = NULL, expires_at = max(u.expires_at, f.expires_at)
FROM (SELECT account, upload_id, max(expires_at) AS expires_at FROM catbird_report_files GROUP BY account, upload_id) f
WHERE u.account = f.account AND u.id = f.upload_id AND NOT u.deleted;
