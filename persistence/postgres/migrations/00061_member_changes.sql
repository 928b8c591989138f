-- The last change of each member's entry in getMembers. Triggers write it, so that it is complete
-- while nodes of an earlier release use the database.

-- +goose NO TRANSACTION
-- +goose Up

-- xact is the transaction of the change. member_did is empty for members whose rows were deleted.
CREATE TABLE IF NOT EXISTS catbird_member_changes (
	convo_id   text NOT NULL,
	member_did text NOT NULL,
	xact       xid8 NOT NULL DEFAULT pg_current_xact_id(),
	PRIMARY KEY (convo_id, member_did)
);
CREATE INDEX IF NOT EXISTS catbird_member_changes_order ON catbird_member_changes (convo_id, xact);

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_note_member() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF TG_OP = 'DELETE' THEN
		DELETE FROM catbird_member_changes WHERE convo_id = OLD.convo_id AND member_did = OLD.member_did;
	END IF;
	INSERT INTO catbird_member_changes AS x (convo_id, member_did) VALUES (coalesce(NEW.convo_id, OLD.convo_id), coalesce(NEW.member_did, ''))
	ON CONFLICT (convo_id, member_did) DO UPDATE SET xact = excluded.xact WHERE x.xact <> excluded.xact;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_note_device() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO catbird_member_changes (convo_id, member_did)
	SELECT convo_id, member_did FROM members WHERE member_did = coalesce(NEW.did, OLD.did) AND left_at IS NULL ORDER BY convo_id
	ON CONFLICT (convo_id, member_did) DO UPDATE SET xact = excluded.xact;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- A block hides the devices of an invitee from the account that has invited it.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_note_block() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
	block catbird_blocks := coalesce(NEW, OLD);
BEGIN
	INSERT INTO catbird_member_changes (convo_id, member_did)
	SELECT m.convo_id, m.member_did FROM members m
	WHERE m.member_did = ANY(ARRAY(SELECT d.did FROM catbird_devices d WHERE d.account = block.account))
		AND m.catbird_invited AND split_part(m.catbird_added_by, '#', 1) = block.blocked ORDER BY 1, 2
	ON CONFLICT (convo_id, member_did) DO UPDATE SET xact = excluded.xact;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_forget_changes() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM catbird_member_changes WHERE convo_id = OLD.id;
	RETURN NULL;
END $$;
-- +goose StatementEnd

-- The functions run as their owner, because the legacy server and running nodes may have a role without
-- privileges on the new table.
-- +goose StatementBegin
DO $$
BEGIN
	PERFORM set_config('search_path', current_setting('search_path') || ', pg_temp', true);
	ALTER FUNCTION catbird_note_member SECURITY DEFINER SET search_path FROM CURRENT;
	ALTER FUNCTION catbird_note_device SECURITY DEFINER SET search_path FROM CURRENT;
	ALTER FUNCTION catbird_note_block SECURITY DEFINER SET search_path FROM CURRENT;
	ALTER FUNCTION catbird_forget_changes SECURITY DEFINER SET search_path FROM CURRENT;
	REVOKE EXECUTE ON FUNCTION catbird_note_member, catbird_note_device, catbird_note_block, catbird_forget_changes FROM PUBLIC;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_note_member AFTER INSERT OR DELETE ON members FOR EACH ROW EXECUTE FUNCTION catbird_note_member();
CREATE OR REPLACE TRIGGER catbird_note_member_update AFTER UPDATE OF joined_at, left_at, catbird_invited, catbird_added_by ON members FOR EACH ROW
	WHEN ((OLD.joined_at, OLD.left_at, OLD.catbird_invited IS TRUE, OLD.catbird_added_by)
		IS DISTINCT FROM (NEW.joined_at, NEW.left_at, NEW.catbird_invited IS TRUE, NEW.catbird_added_by))
	EXECUTE FUNCTION catbird_note_member();
CREATE OR REPLACE TRIGGER catbird_note_device AFTER INSERT OR DELETE ON catbird_devices FOR EACH ROW EXECUTE FUNCTION catbird_note_device();
CREATE OR REPLACE TRIGGER catbird_note_device_update AFTER UPDATE OF removed ON catbird_devices FOR EACH ROW
	WHEN (OLD.removed <> NEW.removed) EXECUTE FUNCTION catbird_note_device();
CREATE OR REPLACE TRIGGER catbird_note_block AFTER INSERT OR DELETE ON catbird_blocks FOR EACH ROW EXECUTE FUNCTION catbird_note_block();
CREATE OR REPLACE TRIGGER catbird_forget_changes AFTER DELETE ON conversations FOR EACH ROW EXECUTE FUNCTION catbird_forget_changes();
