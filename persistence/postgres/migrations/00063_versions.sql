-- A random number for each table that nodes keep in memory. It is replaced when the table changes.

-- +goose NO TRANSACTION
-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_versions (
	name    text PRIMARY KEY,
	version bigint NOT NULL
);

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_new_version() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO catbird_versions AS v VALUES (TG_TABLE_NAME, uuid_hash_extended(gen_random_uuid(), 0))
	ON CONFLICT (name) DO UPDATE SET version = excluded.version WHERE v.xmin <> pg_current_xact_id()::xid;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- See migration 61.
-- +goose StatementBegin
DO $$
BEGIN
	PERFORM set_config('search_path', current_setting('search_path') || ', pg_temp', true);
	ALTER FUNCTION catbird_new_version SECURITY DEFINER SET search_path FROM CURRENT;
	REVOKE EXECUTE ON FUNCTION catbird_new_version FROM PUBLIC;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_version_bans AFTER INSERT OR DELETE ON catbird_bans FOR EACH ROW EXECUTE FUNCTION catbird_new_version();
CREATE OR REPLACE TRIGGER catbird_version_decisions AFTER INSERT OR UPDATE OR DELETE ON catbird_decisions FOR EACH ROW EXECUTE FUNCTION catbird_new_version();

INSERT INTO catbird_versions SELECT name, uuid_hash_extended(gen_random_uuid(), 0) FROM (
	(SELECT 'catbird_decisions' AS name FROM catbird_decisions LIMIT 1) UNION ALL (SELECT 'catbird_bans' FROM catbird_bans LIMIT 1)) used
ON CONFLICT DO NOTHING;
