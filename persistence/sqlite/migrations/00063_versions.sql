-- A random number for each table that a node keeps in memory. It is replaced when the table changes.

-- +goose Up
CREATE TABLE catbird_versions (
    name    TEXT PRIMARY KEY,
    version INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

INSERT INTO catbird_versions VALUES
    ('catbird_bans', iif(EXISTS (SELECT 1 FROM catbird_bans), random(), 0)),
    ('catbird_decisions', iif(EXISTS (SELECT 1 FROM catbird_decisions), random(), 0));

-- +goose StatementBegin
CREATE TRIGGER catbird_version_bans_insert AFTER INSERT ON catbird_bans
BEGIN
    UPDATE catbird_versions SET version = random() WHERE name = 'catbird_bans';
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_version_bans_delete AFTER DELETE ON catbird_bans
BEGIN
    UPDATE catbird_versions SET version = random() WHERE name = 'catbird_bans';
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_version_decisions_insert AFTER INSERT ON catbird_decisions
BEGIN
    UPDATE catbird_versions SET version = random() WHERE name = 'catbird_decisions';
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_version_decisions_update AFTER UPDATE ON catbird_decisions
BEGIN
    UPDATE catbird_versions SET version = random() WHERE name = 'catbird_decisions';
END;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE TRIGGER catbird_version_decisions_delete AFTER DELETE ON catbird_decisions
BEGIN
    UPDATE catbird_versions SET version = random() WHERE name = 'catbird_decisions';
END;
-- +goose StatementEnd
