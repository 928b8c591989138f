-- An open report no longer expires, and neither do its files.

-- +goose Up
UPDATE catbird_report_files SET expires_at = '9999-01-01 00:00Z';
UPDATE catbird_uploads u SET expires_at = f.expires_at FROM catbird_report_files f
WHERE u.account = f.account AND u.id = f.upload_id AND NOT u.deleted;
