-- Keeps proposals as long as their commit, and the hashes of used key packages.

-- +goose NO TRANSACTION
-- +goose Up

-- hash is the SHA-256 hash of a used key package whose row was deleted.
CREATE TABLE IF NOT EXISTS catbird_used_key_packages (
	did        text NOT NULL,
	hash       bytea NOT NULL,
	deleted_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (did, hash)
);
CREATE INDEX IF NOT EXISTS catbird_used_key_packages_deleted ON catbird_used_key_packages (deleted_at);

-- A proposal is stored with an expiry in the year 9999, and expires when the commit that ended its
-- epoch is deleted. The statement reads only the rows of that epoch.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_expire_proposals() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	UPDATE messages SET expires_at = now() WHERE id = ANY(ARRAY(
		SELECT p.id FROM (
			SELECT m.id, m.expires_at FROM messages m
			WHERE m.convo_id = OLD.convo_id AND m.catbird_v IS NOT NULL AND m.seq < OLD.seq AND m.seq > coalesce((
				SELECT g.seq FROM messages g
				WHERE g.convo_id = OLD.convo_id AND g.catbird_v IS NOT NULL AND g.seq < OLD.seq AND g.epoch < OLD.epoch - 1
				ORDER BY g.seq DESC LIMIT 1), 0)
			OFFSET 0
		) p WHERE p.expires_at = '9999-01-01 00:00:00+00'));
	RETURN NULL;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_expire_proposals AFTER DELETE ON messages FOR EACH ROW
	WHEN (OLD.message_type = 'commit' AND OLD.seq > 0) EXECUTE FUNCTION catbird_expire_proposals();
