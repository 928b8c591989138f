-- Blocks, records of invitations, and the repair of replacements that form a cycle.

-- +goose Up

-- Both columns are accounts: DIDs without a fragment.
CREATE TABLE catbird_blocks (
    account    TEXT    NOT NULL,
    blocked    TEXT    NOT NULL,
    created_at INTEGER NOT NULL,
    PRIMARY KEY (account, blocked)
) STRICT, WITHOUT ROWID;

-- Invitations that were not accepted. invitee and inviter are accounts. convo_id, member_did and
-- joined_seq identify the period of membership, and ended is true once that period is over.
CREATE TABLE catbird_invitations (
    invitee    TEXT    NOT NULL,
    convo_id   TEXT    NOT NULL,
    member_did TEXT    NOT NULL,
    joined_seq INTEGER NOT NULL,
    inviter    TEXT    NOT NULL,
    ended      INTEGER NOT NULL,
    created_at INTEGER NOT NULL,
    PRIMARY KEY (invitee, convo_id, member_did, joined_seq)
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_invitations_inviter ON catbird_invitations (inviter, created_at);
CREATE INDEX catbird_invitations_created ON catbird_invitations (created_at);

-- +goose StatementBegin
CREATE TRIGGER catbird_invitation_answered AFTER UPDATE OF catbird_invited ON members
    WHEN OLD.catbird_invited AND NOT NEW.catbird_invited
BEGIN
    DELETE FROM catbird_invitations WHERE NEW.left_at IS NULL
        AND invitee = substr(OLD.member_did, 1, instr(OLD.member_did || '#', '#') - 1)
        AND convo_id = OLD.convo_id AND member_did = OLD.member_did AND joined_seq = OLD.catbird_joined_seq;
    UPDATE catbird_invitations SET ended = 1
    WHERE invitee = substr(OLD.member_did, 1, instr(OLD.member_did || '#', '#') - 1)
        AND convo_id = OLD.convo_id AND member_did = OLD.member_did AND joined_seq = OLD.catbird_joined_seq;
END;
-- +goose StatementEnd

-- Concurrent replacements could form a cycle, in which every conversation is read-only. The newest
-- conversation of each cycle becomes writable again, and so the end of a chain.
CREATE TEMP TABLE newest AS
WITH RECURSIVE reached (origin, id) AS (
    SELECT id, catbird_replaced_by FROM conversations WHERE catbird_replaced_by <> ''
    UNION
    SELECT r.origin, c.catbird_replaced_by FROM reached r JOIN conversations c ON c.id = r.id WHERE c.catbird_replaced_by <> ''
)
SELECT o.id, o.catbird_replaced_by AS successor FROM reached r JOIN conversations o ON o.id = r.origin JOIN conversations c ON c.id = r.id
GROUP BY o.id HAVING max(c.id = o.id) AND min((c.created_at, c.id) <= (o.created_at, o.id));

UPDATE conversations SET catbird_replaced_by = '', catbird_rev = catbird_rev + 1 WHERE id IN (SELECT id FROM newest);
UPDATE conversations SET catbird_replaces = '', catbird_rev = catbird_rev + 1 WHERE (id, catbird_replaces) IN (SELECT successor, id FROM newest);
DROP TABLE newest;
