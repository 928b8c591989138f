-- The conversations that may be abandoned, and the jobs that only one node runs.
-- PostgreSQL's migration of the same number describes the columns.

-- +goose Up
CREATE TABLE catbird_jobs (
    name     TEXT PRIMARY KEY,
    ran_at   INTEGER NOT NULL,
    position TEXT    NOT NULL DEFAULT ''
) STRICT, WITHOUT ROWID;

CREATE TABLE catbird_departures (
    convo_id TEXT PRIMARY KEY,
    left_at  INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_departures_order ON catbird_departures (left_at, convo_id);

INSERT INTO catbird_departures SELECT c.id, unixepoch('0001-01-01') * 1000000 FROM conversations c
WHERE NOT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL);

-- +goose StatementBegin
CREATE TRIGGER catbird_note_departure AFTER UPDATE OF left_at ON members WHEN NEW.left_at IS NOT NULL
BEGIN
    INSERT INTO catbird_departures VALUES (NEW.convo_id, NEW.left_at) ON CONFLICT DO UPDATE SET left_at = excluded.left_at;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_note_deletion AFTER DELETE ON members
BEGIN
    INSERT INTO catbird_departures VALUES (OLD.convo_id, unixepoch('0001-01-01') * 1000000) ON CONFLICT DO UPDATE SET left_at = excluded.left_at;
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_forget_departure AFTER DELETE ON conversations
BEGIN
    DELETE FROM catbird_departures WHERE convo_id = OLD.id;
END;
-- +goose StatementEnd
