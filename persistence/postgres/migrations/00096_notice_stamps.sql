-- The key for the stamps of deletions. It is created here, so that every backup has it.

-- +goose Up

CREATE TABLE IF NOT EXISTS catbird_stamp_key (
	id  integer PRIMARY KEY CHECK (id = 1),
	key bytea NOT NULL
);
INSERT INTO catbird_stamp_key VALUES (1, uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())) ON CONFLICT DO NOTHING;

-- A notice that a member has passed on does not count toward the limit of its sender's late ones.
ALTER TABLE catbird_notices ADD COLUMN IF NOT EXISTS passed_on boolean NOT NULL DEFAULT false;
