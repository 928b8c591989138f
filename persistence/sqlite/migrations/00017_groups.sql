-- Protected conversations, and the consent of former members.

-- +goose Up
ALTER TABLE conversations ADD COLUMN catbird_protected INTEGER NOT NULL DEFAULT 0;

-- catbird_declined: the former member left without having accepted.
ALTER TABLE members ADD COLUMN catbird_declined INTEGER NOT NULL DEFAULT 0;

-- The public MLS state after the commit at epoch and seq. tree is empty if info contains it.
-- admins is a list of DIDs, separated by spaces.
CREATE TABLE catbird_groups (
    convo_id  TEXT PRIMARY KEY REFERENCES conversations (id),
    epoch     INTEGER NOT NULL,
    seq       INTEGER NOT NULL,
    admins    TEXT    NOT NULL,
    budget    BLOB    NOT NULL,
    proposals BLOB    NOT NULL,
    info      BLOB    NOT NULL,
    tree      BLOB    NOT NULL
) STRICT;

-- Where an invitee has the creator's role, it passes to the earliest member who has accepted.
CREATE TEMP TABLE heirs AS
SELECT c.id, (SELECT h.member_did FROM members h WHERE h.convo_id = c.id AND h.left_at IS NULL AND NOT h.catbird_invited
    ORDER BY h.joined_at, h.member_did LIMIT 1) AS did
FROM conversations c JOIN members m ON m.convo_id = c.id AND m.member_did = c.creator_did WHERE m.catbird_invited;
UPDATE members SET is_admin = member_did = h.did FROM heirs h WHERE convo_id = h.id AND h.did IS NOT NULL;
UPDATE conversations SET creator_did = h.did FROM heirs h WHERE conversations.id = h.id AND h.did IS NOT NULL;
DROP TABLE heirs;
