-- Bookmarks, through which the devices of an account share what they have verified about the members
-- of a conversation. Triggers delete them, so that this continues after a rollback.

-- +goose Up

-- hash is the SHA-256 of data.
CREATE TABLE catbird_rosters (
    convo_id TEXT NOT NULL,
    hash     BLOB NOT NULL,
    data     BLOB NOT NULL,
    PRIMARY KEY (convo_id, hash)
) STRICT;

CREATE TABLE catbird_bookmarks (
    convo_id    TEXT    NOT NULL,
    account     TEXT    NOT NULL,
    roster_hash BLOB    NOT NULL,
    data        BLOB    NOT NULL,
    created_at  INTEGER NOT NULL,
    PRIMARY KEY (convo_id, account)
) STRICT;
CREATE INDEX catbird_bookmarks_roster ON catbird_bookmarks (convo_id, roster_hash);
CREATE INDEX catbird_bookmarks_account ON catbird_bookmarks (account, convo_id);

-- +goose StatementBegin
CREATE TRIGGER catbird_release_roster AFTER DELETE ON catbird_bookmarks
BEGIN
    DELETE FROM catbird_rosters WHERE convo_id = OLD.convo_id AND hash = OLD.roster_hash
        AND NOT EXISTS (SELECT 1 FROM catbird_bookmarks WHERE convo_id = OLD.convo_id AND roster_hash = OLD.roster_hash);
END;
-- +goose StatementEnd

-- One write can remove a member and add it again.
-- +goose StatementBegin
CREATE TRIGGER catbird_end_bookmark AFTER UPDATE OF left_at, catbird_joined_seq ON members
    WHEN OLD.left_at IS NULL AND (NEW.left_at IS NOT NULL OR NEW.catbird_joined_seq > OLD.catbird_joined_seq)
BEGIN
    DELETE FROM catbird_bookmarks WHERE convo_id = OLD.convo_id AND account = OLD.user_did;
END;
-- +goose StatementEnd
