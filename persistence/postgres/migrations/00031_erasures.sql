-- Erasures of accounts that are not finished.

-- +goose NO TRANSACTION
-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_erasures (
	account      text        PRIMARY KEY,
	requested_at timestamptz NOT NULL,
	due_at       timestamptz NOT NULL, -- from when any node may take it
	holder       text        NOT NULL DEFAULT '',
	step         text        NOT NULL DEFAULT '',
	position     text        NOT NULL DEFAULT '',
	seq          bigint      NOT NULL DEFAULT 0
);

-- Finds the members of an account whose DIDs have a fragment.
SET lock_timeout = 0;
DROP INDEX CONCURRENTLY IF EXISTS catbird_members_fragments;
CREATE INDEX CONCURRENTLY catbird_members_fragments ON members (split_part(member_did, '#', 1)) WHERE strpos(member_did, '#') > 0;
RESET lock_timeout;
