-- The key for the stamps of deletions. It is created here, so that every backup has it.

-- +goose Up

CREATE TABLE catbird_stamp_key (
    id  INTEGER PRIMARY KEY CHECK (id = 1),
    key BLOB NOT NULL
) STRICT;
INSERT INTO catbird_stamp_key VALUES (1, randomblob(32));

-- A notice that a member has passed on does not count toward the limit of its sender's late ones.
ALTER TABLE catbird_notices ADD COLUMN passed_on INTEGER NOT NULL DEFAULT 0;
