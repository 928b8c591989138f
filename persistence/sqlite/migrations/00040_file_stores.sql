-- The claims of this database on buckets and directories, and the files there that it does not list.
-- PostgreSQL's migration of the same number describes the columns.

-- +goose Up
CREATE TABLE catbird_file_stores (
    store   TEXT    NOT NULL,
    term    TEXT    NOT NULL,
    counter INTEGER NOT NULL,
    files   INTEGER NOT NULL DEFAULT 0,
    strays  INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (store, term)
) STRICT, WITHOUT ROWID;

CREATE TABLE catbird_stray_files (
    term     TEXT    NOT NULL,
    id       TEXT    NOT NULL,
    found_at INTEGER NOT NULL,
    PRIMARY KEY (term, id)
) STRICT, WITHOUT ROWID;
