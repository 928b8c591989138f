-- Devices, GroupInfos, consent and replaced conversations. Migration 13 adds the columns of key
-- packages. In catbird_device, NULL means the device "".

-- +goose NO TRANSACTION
-- +goose Up

-- Only the device "" keeps its row when it is removed, because older rows of other tables imply it.
CREATE TABLE IF NOT EXISTS catbird_devices (
	account text NOT NULL,
	did     text NOT NULL,
	id      text NOT NULL,
	removed boolean NOT NULL DEFAULT false,
	PRIMARY KEY (did, id)
);
CREATE INDEX IF NOT EXISTS catbird_devices_account ON catbird_devices (account);

CREATE TABLE IF NOT EXISTS catbird_group_infos (
	convo_id text PRIMARY KEY,
	epoch    bigint NOT NULL,
	data     bytea NOT NULL
);

ALTER TABLE catbird_access_tokens ADD COLUMN IF NOT EXISTS device text NOT NULL DEFAULT '';
ALTER TABLE welcome_messages ADD COLUMN IF NOT EXISTS catbird_device text;

-- catbird_invited: another account added the member, who has neither accepted nor sent a message
-- up to catbird_folded_seq.
ALTER TABLE members
	ADD COLUMN IF NOT EXISTS catbird_added_by text,
	ADD COLUMN IF NOT EXISTS catbird_invited  boolean;

ALTER TABLE conversations
	ADD COLUMN IF NOT EXISTS catbird_replaced_by text,
	ADD COLUMN IF NOT EXISTS catbird_replaces    text;
