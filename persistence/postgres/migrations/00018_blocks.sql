-- Blocks, records of invitations, and the repair of replacements that form a cycle.

-- +goose NO TRANSACTION
-- +goose Up

-- Both columns are accounts: DIDs without a fragment.
CREATE TABLE IF NOT EXISTS catbird_blocks (
	account    text NOT NULL,
	blocked    text NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (account, blocked)
);

-- Invitations that were not accepted. invitee and inviter are accounts. convo_id, member_did and
-- joined_seq identify the period of membership, and ended is true once that period is over.
CREATE TABLE IF NOT EXISTS catbird_invitations (
	invitee    text NOT NULL,
	convo_id   text NOT NULL,
	member_did text NOT NULL,
	joined_seq bigint NOT NULL,
	inviter    text NOT NULL,
	ended      boolean NOT NULL,
	created_at timestamptz NOT NULL,
	PRIMARY KEY (invitee, convo_id, member_did, joined_seq)
);
CREATE INDEX IF NOT EXISTS catbird_invitations_inviter ON catbird_invitations (inviter, created_at);
CREATE INDEX IF NOT EXISTS catbird_invitations_created ON catbird_invitations (created_at);

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_invitation_answered() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	IF NEW.left_at IS NULL THEN
		DELETE FROM catbird_invitations WHERE invitee = split_part(OLD.member_did, '#', 1)
			AND convo_id = OLD.convo_id AND member_did = OLD.member_did AND joined_seq = OLD.catbird_joined_seq;
	ELSE
		UPDATE catbird_invitations SET ended = true WHERE invitee = split_part(OLD.member_did, '#', 1)
			AND convo_id = OLD.convo_id AND member_did = OLD.member_did AND joined_seq = OLD.catbird_joined_seq;
	END IF;
	RETURN NULL;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_invitation_answered AFTER UPDATE OF catbird_invited ON members FOR EACH ROW
	WHEN (OLD.catbird_invited AND NEW.catbird_invited IS NOT TRUE) EXECUTE FUNCTION catbird_invitation_answered();

-- The following checks are functions, so that a statement pays for their plans only if it calls them.

-- Whether a member has accepted a conversation, or NULL if it is not an active member. A message
-- counts as acceptance before the member's row shows it.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_has_accepted(convo text, did text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT m.catbird_invited IS NOT TRUE OR EXISTS (SELECT FROM messages g
			WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL AND g.message_type = 'app' AND g.sender_did = m.member_did
				AND g.seq > greatest(m.catbird_joined_seq, CASE WHEN c.catbird_messages IS NOT NULL THEN c.catbird_folded_seq END))
		FROM members m JOIN conversations c ON c.id = m.convo_id
		WHERE m.convo_id = $1 AND m.member_did = $2 AND m.left_at IS NULL);
END $$;
-- +goose StatementEnd

-- Whether a member has accepted one of the last 8 predecessors of a conversation, and has left
-- neither that one nor a later one.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_inherits_consent(convo text, did text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	step text := $1;
	accepted boolean;
BEGIN
	FOR depth IN 1..8 LOOP
		step := (SELECT c.catbird_replaces FROM conversations c WHERE c.id = step
			AND NOT EXISTS (SELECT FROM catbird_periods p WHERE p.convo_id = c.id AND p.member_did = $2));
		accepted := CASE WHEN step IS NOT NULL THEN catbird_has_accepted(step, $2) END;
		EXIT WHEN accepted IS NOT FALSE;
	END LOOP;
	RETURN accepted IS TRUE;
END $$;
-- +goose StatementEnd

-- Whether a block hides a current or former membership from the member.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_is_hidden(convo text, did text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT CASE WHEN m.left_at IS NULL THEN NOT catbird_has_accepted($1, $2) AND NOT catbird_inherits_consent($1, $2)
			ELSE EXISTS (SELECT FROM catbird_invitations i
				WHERE i.invitee = b.account AND i.convo_id = $1 AND i.member_did = $2 AND i.joined_seq = m.catbird_joined_seq) END
		FROM members m JOIN catbird_blocks b ON b.account = split_part($2, '#', 1) AND b.blocked = split_part(m.catbird_added_by, '#', 1)
		WHERE m.convo_id = $1 AND m.member_did = $2), false);
END $$;
-- +goose StatementEnd

-- Rolls the transaction back, with a reason that the store turns into the client's error.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_refuse(reason text, detail text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	RAISE EXCEPTION USING ERRCODE = 'CB001', MESSAGE = reason, DETAIL = detail;
END $$;
-- +goose StatementEnd

-- Concurrent replacements could form a cycle, in which every conversation is read-only. The newest
-- conversation of each cycle becomes writable again, and so the end of a chain.
WITH RECURSIVE reached (origin, id) AS (
	SELECT id, catbird_replaced_by FROM conversations WHERE catbird_replaced_by IS NOT NULL
	UNION
	SELECT r.origin, c.catbird_replaced_by FROM reached r JOIN conversations c ON c.id = r.id WHERE c.catbird_replaced_by IS NOT NULL
), newest AS (
	SELECT o.id, o.catbird_replaced_by AS successor FROM reached r JOIN conversations o ON o.id = r.origin JOIN conversations c ON c.id = r.id
	GROUP BY o.id, o.catbird_replaced_by
	HAVING bool_or(c.id = o.id) AND bool_and((coalesce(c.created_at, 'epoch'), c.id) <= (coalesce(o.created_at, 'epoch'), o.id))
)
UPDATE conversations c SET
	catbird_replaced_by = CASE WHEN c.id <> n.id THEN c.catbird_replaced_by END,
	catbird_replaces = CASE WHEN c.id <> n.successor OR c.catbird_replaces <> n.id THEN c.catbird_replaces END,
	catbird_rev = coalesce(c.catbird_rev, 0) + 1
FROM newest n CROSS JOIN LATERAL (VALUES (n.id), (n.successor)) changed (id) WHERE c.id = changed.id;
