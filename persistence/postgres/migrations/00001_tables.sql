-- Creates the four tables of the legacy server if they do not exist, adds columns to
-- them, and creates Catbird's own tables. Any of them may exist already. Each statement
-- is its own transaction, so that no two tables are locked at the same time.

-- +goose NO TRANSACTION
-- +goose Up
CREATE TABLE IF NOT EXISTS conversations (
	id            text PRIMARY KEY,
	creator_did   text NOT NULL,
	current_epoch integer NOT NULL DEFAULT 0,
	created_at    timestamptz NOT NULL DEFAULT now(),
	updated_at    timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 70);

CREATE TABLE IF NOT EXISTS members (
	convo_id     text NOT NULL,
	member_did   text NOT NULL,
	joined_at    timestamptz NOT NULL DEFAULT now(),
	left_at      timestamptz,
	unread_count integer NOT NULL DEFAULT 0,
	PRIMARY KEY (convo_id, member_did)
) WITH (fillfactor = 70);

CREATE TABLE IF NOT EXISTS messages (
	id           text PRIMARY KEY,
	convo_id     text NOT NULL,
	sender_did   text,
	message_type text NOT NULL DEFAULT 'app',
	epoch        bigint NOT NULL DEFAULT 0,
	seq          bigint DEFAULT 0,
	ciphertext   bytea,
	created_at   timestamptz NOT NULL DEFAULT now(),
	expires_at   timestamptz
);

CREATE TABLE IF NOT EXISTS welcome_messages (
	id               text PRIMARY KEY,
	convo_id         text NOT NULL,
	recipient_did    text NOT NULL,
	welcome_data     bytea NOT NULL,
	key_package_hash bytea,
	created_at       timestamptz NOT NULL DEFAULT now(),
	consumed         boolean NOT NULL DEFAULT false,
	consumed_at      timestamptz
);

-- catbird_seq: seq of the newest row of the log.
-- catbird_fence: increases with every claim and every direct write.
-- catbird_claim: the session that serves the conversation from memory.
-- catbird_mls: whether the conversation is an MLS group.
-- catbird_folded_seq: the seq up to which messages are included in unread counts.
-- catbird_trimmed_seq: the highest seq of a deleted row.
-- catbird_last_activity: time of the newest row.
ALTER TABLE conversations
	ADD COLUMN IF NOT EXISTS catbird_seq             bigint,
	ADD COLUMN IF NOT EXISTS catbird_fence           bigint,
	ADD COLUMN IF NOT EXISTS catbird_claim           text,
	ADD COLUMN IF NOT EXISTS catbird_mls             boolean,
	ADD COLUMN IF NOT EXISTS catbird_folded_seq      bigint,
	ADD COLUMN IF NOT EXISTS catbird_trimmed_seq     bigint,
	ADD COLUMN IF NOT EXISTS catbird_last_activity   timestamptz,
	ADD COLUMN IF NOT EXISTS catbird_last_message_at timestamptz,
	ADD COLUMN IF NOT EXISTS catbird_cipher_suite    text,
	ADD COLUMN IF NOT EXISTS catbird_name            text,
	ADD COLUMN IF NOT EXISTS catbird_description     text;

-- catbird_counted_seq: the seq up to which unread_count includes Catbird's messages.
-- catbird_left_seq: the seq up to which a former member may read the log.
ALTER TABLE members
	ADD COLUMN IF NOT EXISTS catbird_counted_seq bigint,
	ADD COLUMN IF NOT EXISTS catbird_left_seq    bigint;

-- catbird_v: not NULL for rows that Catbird has written.
ALTER TABLE messages
	ADD COLUMN IF NOT EXISTS catbird_v          smallint,
	ADD COLUMN IF NOT EXISTS catbird_embed_type text,
	ADD COLUMN IF NOT EXISTS catbird_embed_uri  text,
	ADD COLUMN IF NOT EXISTS catbird_client_id  text;

-- catbird_epoch, catbird_seq: the position from which the recipient may read the log.
ALTER TABLE welcome_messages
	ADD COLUMN IF NOT EXISTS catbird_epoch      bigint,
	ADD COLUMN IF NOT EXISTS catbird_seq        bigint,
	ADD COLUMN IF NOT EXISTS catbird_fetched_at timestamptz;

CREATE TABLE IF NOT EXISTS catbird_sessions (
	id         text PRIMARY KEY,
	node       text NOT NULL,
	address    text NOT NULL,
	ttl_ms     bigint NOT NULL,
	counter    bigint NOT NULL DEFAULT 0,
	ended      boolean NOT NULL DEFAULT false,
	started_at timestamptz NOT NULL DEFAULT now(),
	ended_at   timestamptz
) WITH (fillfactor = 50);

CREATE TABLE IF NOT EXISTS catbird_wants (
	session    text NOT NULL,
	convo_id   text NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (session, convo_id)
);

CREATE TABLE IF NOT EXISTS catbird_requests (
	id         text PRIMARY KEY,
	convo_id   text NOT NULL,
	caller     text NOT NULL,
	endpoint   text NOT NULL,
	key        text,
	digest     bytea,
	epoch      bigint NOT NULL,
	seq        bigint NOT NULL,
	at         timestamptz NOT NULL,
	response   bytea,
	created_at timestamptz NOT NULL DEFAULT now()
);

CREATE UNIQUE INDEX IF NOT EXISTS catbird_requests_key ON catbird_requests (convo_id, caller, endpoint, key) WHERE key IS NOT NULL;

CREATE INDEX IF NOT EXISTS catbird_requests_created ON catbird_requests (created_at);

CREATE TABLE IF NOT EXISTS catbird_key_packages (
	id               bigserial PRIMARY KEY,
	did              text NOT NULL,
	cipher_suite     text NOT NULL,
	key_data         bytea NOT NULL,
	key_package_hash text NOT NULL,
	created_at       timestamptz NOT NULL DEFAULT now(),
	expires_at       timestamptz NOT NULL,
	consumed         boolean NOT NULL DEFAULT false,
	consumed_at      timestamptz
);
