-- Counts an account's late notices without reading those of the other members.

-- +goose Up

CREATE INDEX IF NOT EXISTS catbird_notices_own_late ON catbird_notices (convo_id, account) WHERE late AND NOT passed_on;
