-- An open report no longer expires, and neither do its files.

-- +goose Up
UPDATE catbird_report_files SET expires_at = unixepoch('9999-01-01') * 1000000;
UPDATE catbird_uploads AS u SET expires_at = f.expires_at FROM catbird_report_files f
WHERE u.account = f.account AND u.id = f.upload_id AND NOT u.deleted;
