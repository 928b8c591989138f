-- Finds a file that was uploaded again, whose message still names the first upload.

-- +goose Up

CREATE INDEX catbird_uploads_hash ON catbird_uploads (convo_id, sha256);
