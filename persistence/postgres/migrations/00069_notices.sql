-- Signed deletions and timers, for the devices that cannot read their messages.

-- +goose Up

-- seq is the end of the log when the notice was stored.
CREATE TABLE IF NOT EXISTS catbird_notices (
	convo_id   text NOT NULL,
	kind       text NOT NULL,
	id         text NOT NULL,
	sender_did text NOT NULL,
	account    text NOT NULL,
	by_admin   boolean NOT NULL,
	seq        bigint NOT NULL,
	data       bytea NOT NULL,
	created_at timestamptz NOT NULL,
	PRIMARY KEY (convo_id, kind, id)
);
CREATE INDEX IF NOT EXISTS catbird_notices_account ON catbird_notices (account, convo_id, kind);
CREATE INDEX IF NOT EXISTS catbird_notices_age ON catbird_notices (created_at) WHERE kind = 'deletion';
CREATE INDEX IF NOT EXISTS catbird_notices_timers ON catbird_notices (convo_id, created_at) WHERE kind = 'timer';
