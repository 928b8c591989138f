-- Earlier periods of membership with their welcomes, and the history of devices. Triggers write
-- the history, so that it is complete while nodes of an earlier version use the database.

-- +goose NO TRANSACTION
-- +goose Up

-- The periods of a membership before the one in members. from_seq and to_seq are inclusive.
-- The times select rows of the legacy server that have no seq.
CREATE TABLE IF NOT EXISTS catbird_periods (
	convo_id   text NOT NULL,
	member_did text NOT NULL,
	from_seq   bigint NOT NULL,
	to_seq     bigint NOT NULL,
	joined_at  timestamptz,
	left_at    timestamptz NOT NULL,
	PRIMARY KEY (convo_id, member_did, from_seq)
);

-- The legacy server stores no seq when a member leaves, so that period ends at the time of leaving.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_keep_period() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO catbird_periods (convo_id, member_did, from_seq, to_seq, joined_at, left_at)
	VALUES (OLD.convo_id, OLD.member_did, coalesce(OLD.catbird_joined_seq, 0),
		least(NEW.catbird_joined_seq - 1, coalesce(OLD.catbird_left_seq, greatest(
			(SELECT g.seq FROM messages g WHERE g.convo_id = OLD.convo_id AND g.catbird_v IS NOT NULL AND g.created_at <= OLD.left_at
				ORDER BY g.seq DESC LIMIT 1),
			(SELECT coalesce(g.seq, 0) FROM messages g WHERE g.convo_id = OLD.convo_id AND g.catbird_v IS NULL AND g.created_at <= OLD.left_at
				ORDER BY coalesce(g.seq, 0) DESC LIMIT 1), 0))),
		OLD.joined_at, OLD.left_at)
	ON CONFLICT DO NOTHING;
	RETURN NULL;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_keep_period AFTER UPDATE OF catbird_joined_seq ON members FOR EACH ROW
	WHEN (OLD.left_at IS NOT NULL AND NEW.catbird_joined_seq > coalesce(OLD.catbird_joined_seq, 0))
	EXECUTE FUNCTION catbird_keep_period();

-- catbird_past: the welcome is unconfirmed and belongs to a period that has ended. Such a row is
-- consumed without a consumed_at, so that the legacy server and earlier versions neither return
-- nor delete it.
ALTER TABLE welcome_messages ADD COLUMN IF NOT EXISTS catbird_past boolean;

-- The default is set separately, because the time of existing registrations is unknown.
ALTER TABLE catbird_devices
	ADD COLUMN IF NOT EXISTS registered_at timestamptz,
	ADD COLUMN IF NOT EXISTS last_seen_at  timestamptz;
ALTER TABLE catbird_devices ALTER registered_at SET DEFAULT now(), ALTER last_seen_at SET DEFAULT now();

-- The newest 1,000 removals of each account. A device that is registered again keeps its row.
CREATE TABLE IF NOT EXISTS catbird_removed_devices (
	account    text NOT NULL,
	did        text NOT NULL,
	id         text NOT NULL,
	removed_at timestamptz NOT NULL,
	PRIMARY KEY (account, did, id)
);

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_record_removal(text, text, text) RETURNS void LANGUAGE sql AS $$
	INSERT INTO catbird_removed_devices (account, did, id, removed_at) VALUES ($1, $2, $3, clock_timestamp())
	ON CONFLICT (account, did, id) DO UPDATE SET removed_at = excluded.removed_at;
	DELETE FROM catbird_removed_devices WHERE account = $1 AND (did, id) IN (
		SELECT did, id FROM catbird_removed_devices WHERE account = $1 ORDER BY removed_at DESC OFFSET 1000);
$$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_device_removed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	PERFORM catbird_record_removal(OLD.account, OLD.did, OLD.id);
	RETURN NULL;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_device_removed AFTER DELETE ON catbird_devices FOR EACH ROW
	EXECUTE FUNCTION catbird_device_removed();

-- The device "" keeps its row when it is removed, so the column's default does not apply to it.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_device_returned() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	NEW.registered_at = now();
	RETURN NEW;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_device_returned BEFORE UPDATE OF removed ON catbird_devices FOR EACH ROW
	WHEN (OLD.removed AND NOT NEW.removed) EXECUTE FUNCTION catbird_device_returned();

SET lock_timeout = 0;

DROP INDEX CONCURRENTLY IF EXISTS catbird_welcomes_past_recipient;
CREATE INDEX CONCURRENTLY catbird_welcomes_past_recipient ON welcome_messages (recipient_did, convo_id) WHERE catbird_past;

DROP INDEX CONCURRENTLY IF EXISTS catbird_welcomes_past;
CREATE INDEX CONCURRENTLY catbird_welcomes_past ON welcome_messages (created_at) WHERE catbird_past;

RESET lock_timeout;
