-- The other admins that a link's record lists, so that their links can be found.

-- +goose Up
CREATE TABLE catbird_link_admins (
    creator  TEXT NOT NULL,
    link_key BLOB NOT NULL,
    account  TEXT NOT NULL,
    PRIMARY KEY (creator, link_key, account),
    FOREIGN KEY (creator, link_key) REFERENCES catbird_links ON DELETE CASCADE
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_link_admins_account ON catbird_link_admins (account);
