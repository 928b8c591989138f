-- The conversations that may be abandoned, and the jobs that only one node runs.

-- +goose NO TRANSACTION
-- +goose Up

-- ran_at: when a node last ran the job. position: where the next one continues.
CREATE TABLE IF NOT EXISTS catbird_jobs (
	name     text PRIMARY KEY,
	ran_at   timestamptz NOT NULL,
	position text NOT NULL DEFAULT ''
);

-- A conversation is examined once the retention has passed since left_at. The year 1 means at once.
CREATE TABLE IF NOT EXISTS catbird_departures (
	convo_id text PRIMARY KEY,
	left_at  timestamptz NOT NULL
);
CREATE INDEX IF NOT EXISTS catbird_departures_order ON catbird_departures (left_at, convo_id);

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_note_departure() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO catbird_departures VALUES (coalesce(NEW.convo_id, OLD.convo_id), coalesce(NEW.left_at, '0001-01-01 00:00:00+00'))
	ON CONFLICT (convo_id) DO UPDATE SET left_at = excluded.left_at;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_note_empty() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF TG_OP = 'DELETE' THEN
		DELETE FROM catbird_departures WHERE convo_id = OLD.id;
	ELSE
		INSERT INTO catbird_departures VALUES (NEW.id, '0001-01-01 00:00:00+00') ON CONFLICT DO NOTHING;
	END IF;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- See migration 61.
-- +goose StatementBegin
DO $$
BEGIN
	PERFORM set_config('search_path', current_setting('search_path') || ', pg_temp', true);
	ALTER FUNCTION catbird_note_departure SECURITY DEFINER SET search_path FROM CURRENT;
	ALTER FUNCTION catbird_note_empty SECURITY DEFINER SET search_path FROM CURRENT;
	REVOKE EXECUTE ON FUNCTION catbird_note_departure, catbird_note_empty FROM PUBLIC;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_note_departure AFTER INSERT OR UPDATE OF left_at ON members FOR EACH ROW
	WHEN (NEW.left_at IS NOT NULL) EXECUTE FUNCTION catbird_note_departure();
CREATE OR REPLACE TRIGGER catbird_note_deletion AFTER DELETE ON members FOR EACH ROW EXECUTE FUNCTION catbird_note_departure();

-- The legacy server can leave a conversation without members, and a transfer can copy one that was purged.
CREATE OR REPLACE TRIGGER catbird_note_empty AFTER INSERT ON conversations FOR EACH ROW
	WHEN (NEW.catbird_seq IS NULL OR NEW.creator_did = '') EXECUTE FUNCTION catbird_note_empty();
CREATE OR REPLACE TRIGGER catbird_forget_departure AFTER DELETE ON conversations FOR EACH ROW EXECUTE FUNCTION catbird_note_empty();

INSERT INTO catbird_departures SELECT c.id, '0001-01-01 00:00:00+00' FROM conversations c
WHERE NOT EXISTS (SELECT FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL) ON CONFLICT DO NOTHING;
