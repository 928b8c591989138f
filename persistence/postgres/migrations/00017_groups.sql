-- Protected conversations, and the consent of former members.

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE conversations ADD COLUMN IF NOT EXISTS catbird_protected boolean;

-- catbird_declined: the former member left without having accepted.
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_declined boolean;

-- The public MLS state after the commit at epoch and seq. tree is empty if info contains it.
-- admins is a list of DIDs, separated by spaces.
CREATE TABLE IF NOT EXISTS catbird_groups (
	convo_id  text PRIMARY KEY,
	epoch     bigint NOT NULL,
	seq       bigint NOT NULL,
	admins    text NOT NULL,
	budget    bytea NOT NULL,
	proposals bytea NOT NULL,
	info      bytea NOT NULL,
	tree      bytea NOT NULL
);

-- Keys and signatures do not compress.
ALTER TABLE catbird_groups ALTER info SET STORAGE EXTERNAL, ALTER tree SET STORAGE EXTERNAL;

-- Where an invitee has the creator's role, it passes to the earliest member who has accepted. A
-- message counts as acceptance. The rows are locked in the same order as by an append.
-- +goose StatementBegin
DO $$
DECLARE
	convo record;
	heir text;
BEGIN
	FOR convo IN
		SELECT c.id, c.creator_did FROM conversations c JOIN members m ON m.convo_id = c.id AND m.member_did = c.creator_did
		WHERE m.catbird_invited ORDER BY c.id FOR UPDATE OF c
	LOOP
		SELECT m.member_did INTO heir FROM members m
		WHERE m.convo_id = convo.id AND m.left_at IS NULL AND (m.catbird_invited IS NOT TRUE OR EXISTS (
			SELECT FROM messages g WHERE g.convo_id = m.convo_id AND g.catbird_v IS NOT NULL AND g.seq > m.catbird_joined_seq
				AND g.message_type = 'app' AND g.sender_did = m.member_did))
		ORDER BY m.member_did = convo.creator_did DESC, m.joined_at NULLS FIRST, m.member_did COLLATE "C" LIMIT 1;
		CONTINUE WHEN heir IS NULL OR heir = convo.creator_did;
		UPDATE conversations SET creator_did = heir WHERE id = convo.id;
		IF EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'members'::regclass AND attname = 'is_admin' AND atttypid = 'boolean'::regtype) THEN
			UPDATE members SET is_admin = member_did = heir WHERE convo_id = convo.id AND member_did IN (heir, convo.creator_did);
		END IF;
	END LOOP;
END $$;
-- +goose StatementEnd
