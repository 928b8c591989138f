-- Reports with several versions of a message or without proof, and the files that open reports keep.

-- +goose Up

-- Release 0.3 shows content as verified, so it is empty without proof. versions has everything else.
ALTER TABLE catbird_reports ADD COLUMN IF NOT EXISTS unproven boolean NOT NULL DEFAULT false, ADD COLUMN IF NOT EXISTS versions bytea;

-- account owns the upload.
CREATE TABLE IF NOT EXISTS catbird_report_files (
	account    text        NOT NULL,
	upload_id  text        NOT NULL,
	report_id  text        NOT NULL REFERENCES catbird_reports (id) ON DELETE CASCADE,
	expires_at timestamptz NOT NULL, -- that of the report
	PRIMARY KEY (account, upload_id, report_id),
	FOREIGN KEY (account, upload_id) REFERENCES catbird_uploads (account, id) ON DELETE CASCADE
);
CREATE INDEX IF NOT EXISTS catbird_report_files_report ON catbird_report_files (report_id);

-- An upload expires with its last message or open report. The lock has a statement of its own, so that
-- the update sees a message or a report that was being stored at the same time.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_attachment_removed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM catbird_uploads WHERE account = OLD.account AND id = OLD.upload_id FOR UPDATE;
	UPDATE catbird_uploads u SET expires_at = coalesce(greatest(
		(SELECT max(a.expires_at) FROM catbird_attachments a WHERE a.account = u.account AND a.upload_id = u.id),
		(SELECT max(f.expires_at) FROM catbird_report_files f WHERE f.account = u.account AND f.upload_id = u.id)), u.created_at)
	WHERE u.account = OLD.account AND u.id = OLD.upload_id AND NOT u.deleted;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_report_file_removed ON catbird_report_files;
CREATE TRIGGER catbird_report_file_removed AFTER DELETE ON catbird_report_files FOR EACH ROW EXECUTE FUNCTION catbird_attachment_removed();

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_report_closed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM catbird_report_files WHERE report_id = NEW.id;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_report_closed ON catbird_reports;
CREATE TRIGGER catbird_report_closed AFTER UPDATE OF closed_at ON catbird_reports FOR EACH ROW EXECUTE FUNCTION catbird_report_closed();

-- The reports that are already open keep the attachments of their messages.
INSERT INTO catbird_report_files (account, upload_id, report_id, expires_at)
SELECT a.account, a.upload_id, r.id, r.created_at + interval '2160 hours'
FROM catbird_reports r JOIN catbird_attachments a ON a.convo_id = r.convo_id AND a.seq = r.seq
WHERE r.closed_at IS NULL AND a.expires_at > now() ON CONFLICT DO NOTHING;
UPDATE catbird_uploads u SET key = NULL, expires_at = greatest(u.expires_at, f.expires_at)
FROM (SELECT account, upload_id, max(expires_at) AS expires_at FROM catbird_report_files GROUP BY account, upload_id) f
WHERE u.account = f.account AND u.id = f.upload_id AND NOT u.deleted;
