-- Mutes that let mentions through.

-- +goose NO TRANSACTION
-- +goose Up

-- It counts only in the row whose catbird_muted applies. NULL is false.
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_except_mentions boolean;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_inherits_except_mentions(convo text, did text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	step text := $1;
	muted boolean;
	excepted boolean;
BEGIN
	FOR depth IN 1..8 LOOP
		step := (SELECT c.catbird_replaces FROM conversations c WHERE c.id = step);
		SELECT m.catbird_muted, m.catbird_except_mentions INTO muted, excepted FROM members m WHERE m.convo_id = step AND m.member_did = $2;
		EXIT WHEN step IS NULL OR muted IS NOT NULL;
	END LOOP;
	RETURN (muted AND excepted) IS TRUE;
END $$;
-- +goose StatementEnd
