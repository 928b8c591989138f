-- The claims of this database on buckets and directories, and the files there that it does not list.

-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_file_stores (
	store   text   NOT NULL, -- the id in the store's marker
	term    text   NOT NULL, -- new each time that a database takes the store
	counter bigint NOT NULL, -- raised here first, and then in the marker
	files   bigint NOT NULL DEFAULT 0, -- found by the last sweep
	strays  bigint NOT NULL DEFAULT 0, -- those of them without a row in catbird_uploads
	PRIMARY KEY (store, term)
);

CREATE TABLE IF NOT EXISTS catbird_stray_files (
	term     text        NOT NULL,
	id       text        NOT NULL,
	found_at timestamptz NOT NULL,
	PRIMARY KEY (term, id)
);
