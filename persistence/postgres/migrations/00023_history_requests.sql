-- The mailbox through which two devices of an account agree on a transfer of history.

-- +goose Up

-- requester and responder are device ids. The last four columns are written at most once.
CREATE TABLE IF NOT EXISTS catbird_history_requests (
	account       text NOT NULL,
	did           text NOT NULL,
	requester     text NOT NULL,
	id            text NOT NULL,
	created_at    timestamptz NOT NULL,
	expires_at    timestamptz NOT NULL,
	responder     text,
	responder_key bytea,
	requester_key bytea,
	archive       bytea,
	PRIMARY KEY (account, did, requester)
);
CREATE INDEX IF NOT EXISTS catbird_history_requests_expiry ON catbird_history_requests (expires_at);
