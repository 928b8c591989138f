-- The share that actors serve. PostgreSQL's migration of the same number describes the table.

-- +goose Up
CREATE TABLE catbird_rollout (
    id      INTEGER PRIMARY KEY CHECK (id = 1),
    version INTEGER NOT NULL,
    percent INTEGER NOT NULL,
    set_at  INTEGER,
    plan    TEXT NOT NULL
) STRICT;
