-- Web Push subscriptions, the server's key for them, and muted conversations.

-- +goose NO TRANSACTION
-- +goose Up

CREATE TABLE IF NOT EXISTS catbird_push_key (
	id          integer PRIMARY KEY CHECK (id = 1),
	public_key  bytea NOT NULL,
	private_key bytea NOT NULL
);

-- server_key is the public key that the subscription was made for. The foreign key also deletes the row
-- when a node of an earlier version removes the device.
CREATE TABLE IF NOT EXISTS catbird_push_subscriptions (
	account    text NOT NULL,
	did        text NOT NULL,
	device     text NOT NULL,
	endpoint   text NOT NULL,
	p256dh     bytea NOT NULL,
	auth       bytea NOT NULL,
	server_key bytea NOT NULL,
	url        text NOT NULL,
	PRIMARY KEY (account, did, device),
	FOREIGN KEY (did, device) REFERENCES catbird_devices (did, id) ON DELETE CASCADE
);
CREATE INDEX IF NOT EXISTS catbird_push_subscriptions_device ON catbird_push_subscriptions (did, device);

-- NULL until the member mutes or unmutes the conversation. Until then, its predecessor's value applies.
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_muted boolean;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_inherits_mute(convo text, did text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	step text := $1;
	muted boolean;
BEGIN
	FOR depth IN 1..8 LOOP
		step := (SELECT c.catbird_replaces FROM conversations c WHERE c.id = step);
		muted := (SELECT m.catbird_muted FROM members m WHERE m.convo_id = step AND m.member_did = $2);
		EXIT WHEN step IS NULL OR muted IS NOT NULL;
	END LOOP;
	RETURN muted IS TRUE;
END $$;
-- +goose StatementEnd
