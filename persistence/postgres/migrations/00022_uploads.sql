-- Uploaded files, and the messages that have them. The bytes are in the blob store.

-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_uploads (
	account        text        NOT NULL,
	id             text        NOT NULL UNIQUE,
	convo_id       text        NOT NULL, -- empty for a private upload
	key            text,                 -- the idempotency key
	size           bigint      NOT NULL,
	sha256         bytea       NOT NULL,
	confirmed      boolean     NOT NULL DEFAULT false, -- the bytes have arrived
	attached       boolean     NOT NULL DEFAULT false, -- a message has or had it
	deleted        boolean     NOT NULL DEFAULT false, -- final: nobody can use it any more
	created_at     timestamptz NOT NULL,
	writable_until timestamptz NOT NULL, -- until then, a PUT may still store the bytes
	expires_at     timestamptz NOT NULL, -- when the cleanup deletes the bytes, or deletes them again
	PRIMARY KEY (account, id)
);
CREATE UNIQUE INDEX IF NOT EXISTS catbird_uploads_key ON catbird_uploads (account, convo_id, key) WHERE key IS NOT NULL AND NOT deleted;
CREATE INDEX IF NOT EXISTS catbird_uploads_expiry ON catbird_uploads (expires_at);

-- Foreign keys to messages and conversations would slow down every change of these tables.
CREATE TABLE IF NOT EXISTS catbird_attachments (
	convo_id   text        NOT NULL,
	seq        bigint      NOT NULL,
	upload_id  text        NOT NULL,
	account    text        NOT NULL,
	expires_at timestamptz NOT NULL, -- that of the message
	PRIMARY KEY (convo_id, seq, upload_id),
	FOREIGN KEY (account, upload_id) REFERENCES catbird_uploads (account, id) ON DELETE CASCADE
);
CREATE INDEX IF NOT EXISTS catbird_attachments_upload ON catbird_attachments (account, upload_id, expires_at);

-- An upload expires with its last message. The lock has a statement of its own, so that the update
-- sees a message that was being stored at the same time.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_attachment_removed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM catbird_uploads WHERE account = OLD.account AND id = OLD.upload_id FOR UPDATE;
	UPDATE catbird_uploads u SET expires_at = coalesce(
		(SELECT max(a.expires_at) FROM catbird_attachments a WHERE a.account = u.account AND a.upload_id = u.id), u.created_at)
	WHERE u.account = OLD.account AND u.id = OLD.upload_id AND NOT u.deleted;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_attachment_removed ON catbird_attachments;
CREATE TRIGGER catbird_attachment_removed AFTER DELETE ON catbird_attachments FOR EACH ROW EXECUTE FUNCTION catbird_attachment_removed();

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_remove_attachments() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM catbird_attachments WHERE convo_id = OLD.id;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_remove_attachments ON conversations;
CREATE TRIGGER catbird_remove_attachments AFTER DELETE ON conversations FOR EACH ROW EXECUTE FUNCTION catbird_remove_attachments();
