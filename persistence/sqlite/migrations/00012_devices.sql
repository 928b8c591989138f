-- Devices, GroupInfos, consent and replaced conversations.

-- +goose Up
CREATE TABLE catbird_devices (
    account TEXT NOT NULL,
    did     TEXT NOT NULL,
    id      TEXT NOT NULL,
    PRIMARY KEY (did, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX catbird_devices_account ON catbird_devices (account);

INSERT INTO catbird_devices (account, did, id)
SELECT substr(did, 1, instr(did || '#', '#') - 1), did, '' FROM (SELECT did FROM catbird_key_packages UNION SELECT member_did FROM members);

CREATE TABLE catbird_group_infos (
    convo_id TEXT PRIMARY KEY REFERENCES conversations (id),
    epoch    INTEGER NOT NULL,
    data     BLOB    NOT NULL
) STRICT;

ALTER TABLE catbird_access_tokens ADD COLUMN device TEXT NOT NULL DEFAULT '';
ALTER TABLE catbird_key_packages ADD COLUMN catbird_device TEXT NOT NULL DEFAULT '';
ALTER TABLE catbird_key_packages ADD COLUMN catbird_last_resort INTEGER NOT NULL DEFAULT 0;
ALTER TABLE welcome_messages ADD COLUMN catbird_device TEXT NOT NULL DEFAULT '';
CREATE INDEX catbird_welcomes_device ON welcome_messages (recipient_did, catbird_device, convo_id) WHERE consumed = 0;

-- catbird_invited: another account added the member, who has neither accepted nor sent a message.
ALTER TABLE members ADD COLUMN catbird_added_by TEXT NOT NULL DEFAULT '';
ALTER TABLE members ADD COLUMN catbird_invited INTEGER NOT NULL DEFAULT 0;

ALTER TABLE conversations ADD COLUMN catbird_replaced_by TEXT NOT NULL DEFAULT '';
ALTER TABLE conversations ADD COLUMN catbird_replaces TEXT NOT NULL DEFAULT '';
