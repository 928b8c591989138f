-- That an operator has turned actors off. PostgreSQL's migration of the same number describes the table.

-- +goose Up
CREATE TABLE catbird_rollback (
    node     TEXT PRIMARY KEY,
    began_at INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
