-- Finds a file that was uploaded again, whose message still names the first upload.

-- +goose NO TRANSACTION
-- +goose Up

SET lock_timeout = 0;
DROP INDEX CONCURRENTLY IF EXISTS catbird_uploads_hash;
CREATE INDEX CONCURRENTLY catbird_uploads_hash ON catbird_uploads (convo_id, sha256);
RESET lock_timeout;
