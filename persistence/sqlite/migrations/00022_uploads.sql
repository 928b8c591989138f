-- Uploaded files, and the messages that have them. The bytes are in the blob store.
-- PostgreSQL's migration of the same number describes the columns.

-- +goose Up
CREATE TABLE catbird_uploads (
    account        TEXT    NOT NULL,
    id             TEXT    NOT NULL UNIQUE,
    convo_id       TEXT    NOT NULL,
    key            TEXT,
    size           INTEGER NOT NULL,
    sha256         BLOB    NOT NULL,
    confirmed      INTEGER NOT NULL DEFAULT 0,
    attached       INTEGER NOT NULL DEFAULT 0,
    deleted        INTEGER NOT NULL DEFAULT 0,
    created_at     INTEGER NOT NULL,
    writable_until INTEGER NOT NULL,
    expires_at     INTEGER NOT NULL,
    PRIMARY KEY (account, id)
) STRICT, WITHOUT ROWID;
CREATE UNIQUE INDEX catbird_uploads_key ON catbird_uploads (account, convo_id, key) WHERE key IS NOT NULL AND NOT deleted;
CREATE INDEX catbird_uploads_expiry ON catbird_uploads (expires_at);

CREATE TABLE catbird_attachments (
    convo_id   TEXT    NOT NULL REFERENCES conversations (id) ON DELETE CASCADE,
    seq        INTEGER NOT NULL,
    upload_id  TEXT    NOT NULL,
    account    TEXT    NOT NULL,
    expires_at INTEGER NOT NULL,
    PRIMARY KEY (convo_id, seq, upload_id),
    FOREIGN KEY (account, upload_id) REFERENCES catbird_uploads (account, id) ON DELETE CASCADE
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_attachments_upload ON catbird_attachments (account, upload_id, expires_at);

-- An upload expires with its last message.
-- +goose StatementBegin
CREATE TRIGGER catbird_attachment_removed AFTER DELETE ON catbird_attachments
BEGIN
    UPDATE catbird_uploads SET expires_at = coalesce(
        (SELECT max(a.expires_at) FROM catbird_attachments a WHERE a.account = OLD.account AND a.upload_id = OLD.upload_id), created_at)
    WHERE account = OLD.account AND id = OLD.upload_id AND NOT deleted;
END;
-- +goose StatementEnd
