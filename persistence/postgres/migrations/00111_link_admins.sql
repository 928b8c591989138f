-- The other admins that a link's record lists, so that their links can be found.

-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_link_admins (
	creator  text  NOT NULL,
	link_key bytea NOT NULL,
	account  text  NOT NULL,
	PRIMARY KEY (creator, link_key, account),
	FOREIGN KEY (creator, link_key) REFERENCES catbird_links ON DELETE CASCADE
);
CREATE INDEX IF NOT EXISTS catbird_link_admins_account ON catbird_link_admins (account);
