-- The last ban or unban, and the last erasure, of each account. Nodes keep a copy outside the database,
-- and repeat what a restored database lacks.

-- +goose Up
CREATE TABLE IF NOT EXISTS catbird_decisions (
	account    text        NOT NULL,
	subject    text        NOT NULL, -- ban or erasure
	action     text        NOT NULL, -- ban or unban; erase or erase-before-upgrade
	decided_at timestamptz NOT NULL,
	PRIMARY KEY (account, subject)
);

-- A ban and its end are ordered even if the clock goes back. A decision that is already listed stays as it is.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_record_ban() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO catbird_decisions AS d
	VALUES (coalesce(NEW.account, OLD.account), 'ban', CASE TG_OP WHEN 'INSERT' THEN 'ban' ELSE 'unban' END, coalesce(NEW.created_at, now()))
	ON CONFLICT (account, subject) DO UPDATE
	SET action = excluded.action, decided_at = greatest(excluded.decided_at, d.decided_at + interval '1 microsecond')
	WHERE d.action <> excluded.action;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_record_ban ON catbird_bans;
CREATE TRIGGER catbird_record_ban AFTER INSERT OR DELETE ON catbird_bans FOR EACH ROW EXECUTE FUNCTION catbird_record_ban();

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_record_erasure() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO catbird_decisions AS d VALUES (NEW.account, 'erasure', 'erase', NEW.requested_at)
	ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = excluded.decided_at
	WHERE d.decided_at < excluded.decided_at;
	RETURN NULL;
END $$;
-- +goose StatementEnd
DROP TRIGGER IF EXISTS catbird_record_erasure ON catbird_erasures;
CREATE TRIGGER catbird_record_erasure AFTER INSERT ON catbird_erasures FOR EACH ROW EXECUTE FUNCTION catbird_record_erasure();

INSERT INTO catbird_decisions SELECT account, 'ban', 'ban', created_at FROM catbird_bans ON CONFLICT DO NOTHING;
INSERT INTO catbird_decisions SELECT account, 'erasure', 'erase-before-upgrade', requested_at FROM catbird_erasures ON CONFLICT DO NOTHING;

-- A finished erasure has left a revocation, and nothing else.
INSERT INTO catbird_decisions
SELECT account, 'erasure', 'erase-before-upgrade', to_timestamp(revoked_until) FROM catbird_revocations r
WHERE NOT EXISTS (SELECT FROM catbird_devices d WHERE d.account = r.account AND NOT d.removed)
	AND NOT EXISTS (SELECT FROM catbird_uploads u WHERE u.account = r.account AND NOT u.deleted)
	AND NOT EXISTS (SELECT FROM catbird_blocks b WHERE b.account = r.account)
	AND NOT EXISTS (SELECT FROM members m WHERE split_part(m.member_did, '#', 1) = r.account)
ON CONFLICT DO NOTHING;
