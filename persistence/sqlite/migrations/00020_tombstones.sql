-- Silent, disappearing and deleted messages. The columns are NULL for ordinary messages.

-- +goose Up
ALTER TABLE messages ADD COLUMN catbird_silent INTEGER;
ALTER TABLE messages ADD COLUMN catbird_kept_until INTEGER;
ALTER TABLE messages ADD COLUMN catbird_digest BLOB;
ALTER TABLE messages ADD COLUMN catbird_report_tag BLOB;

ALTER TABLE conversations ADD COLUMN catbird_silent_seq INTEGER;
ALTER TABLE conversations ADD COLUMN catbird_silent_at INTEGER;

CREATE INDEX catbird_messages_kept ON messages (catbird_kept_until) WHERE catbird_kept_until IS NOT NULL AND catbird_silent;
CREATE INDEX catbird_messages_disappearing ON messages (convo_id, expires_at) WHERE catbird_kept_until IS NOT NULL AND catbird_silent IS NULL;
