-- Indexes that keep rare lookups from reading whole tables. Storing a message changes none of them.

-- +goose Up
CREATE INDEX catbird_requests_account ON catbird_requests (caller);
CREATE INDEX catbird_requests_messages ON catbird_requests (created_at) WHERE endpoint = 'send_message' AND key IS NOT NULL;
CREATE INDEX catbird_key_package_uses_of ON catbird_key_package_uses (owner);
CREATE INDEX catbird_reports_sender ON catbird_reports (sender);
CREATE INDEX catbird_reports_open ON catbird_reports (created_at, id) WHERE closed_at IS NULL;
CREATE INDEX catbird_uploads_unattached ON catbird_uploads (expires_at) WHERE NOT attached AND NOT deleted;
