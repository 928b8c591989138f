-- Bookmarks, through which the devices of an account share what they have verified about the members
-- of a conversation. Triggers delete them, so that nodes of an earlier version do that too.

-- +goose Up

-- hash is the SHA-256 of data.
CREATE TABLE IF NOT EXISTS catbird_rosters (
	convo_id text NOT NULL,
	hash     bytea NOT NULL,
	data     bytea NOT NULL,
	PRIMARY KEY (convo_id, hash)
);

CREATE TABLE IF NOT EXISTS catbird_bookmarks (
	convo_id    text NOT NULL,
	account     text NOT NULL,
	roster_hash bytea NOT NULL,
	data        bytea NOT NULL,
	created_at  timestamptz NOT NULL,
	PRIMARY KEY (convo_id, account)
);
CREATE INDEX IF NOT EXISTS catbird_bookmarks_roster ON catbird_bookmarks (convo_id, roster_hash);
CREATE INDEX IF NOT EXISTS catbird_bookmarks_account ON catbird_bookmarks (account, convo_id);

-- Every writer has locked the conversation's row, so no bookmark can gain the roster meanwhile.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_release_roster() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM catbird_rosters WHERE convo_id = OLD.convo_id AND hash = OLD.roster_hash
		AND NOT EXISTS (SELECT FROM catbird_bookmarks WHERE convo_id = OLD.convo_id AND roster_hash = OLD.roster_hash);
	RETURN NULL;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_release_roster AFTER DELETE ON catbird_bookmarks FOR EACH ROW
	EXECUTE FUNCTION catbird_release_roster();

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_end_bookmark() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM catbird_bookmarks WHERE convo_id = OLD.convo_id AND account = split_part(OLD.member_did, '#', 1);
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- See migration 61.
-- +goose StatementBegin
DO $$
BEGIN
	PERFORM set_config('search_path', current_setting('search_path') || ', pg_temp', true);
	ALTER FUNCTION catbird_end_bookmark SECURITY DEFINER SET search_path FROM CURRENT;
	REVOKE EXECUTE ON FUNCTION catbird_end_bookmark FROM PUBLIC;
END $$;
-- +goose StatementEnd

-- One write can remove a member and add it again.
CREATE OR REPLACE TRIGGER catbird_end_bookmark AFTER UPDATE OF left_at, catbird_joined_seq ON members FOR EACH ROW
	WHEN (OLD.left_at IS NULL AND (NEW.left_at IS NOT NULL OR NEW.catbird_joined_seq > OLD.catbird_joined_seq))
	EXECUTE FUNCTION catbird_end_bookmark();

CREATE OR REPLACE TRIGGER catbird_delete_bookmark AFTER DELETE ON members FOR EACH ROW
	WHEN (OLD.left_at IS NULL) EXECUTE FUNCTION catbird_end_bookmark();
