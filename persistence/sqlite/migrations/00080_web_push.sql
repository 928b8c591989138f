-- Web Push subscriptions, the server's key for them, and muted conversations.

-- +goose Up

CREATE TABLE catbird_push_key (
    id          INTEGER PRIMARY KEY CHECK (id = 1),
    public_key  BLOB NOT NULL,
    private_key BLOB NOT NULL
) STRICT;

-- server_key is the public key that the subscription was made for. The foreign key also deletes the row
-- when an earlier version removes the device.
CREATE TABLE catbird_push_subscriptions (
    account    TEXT NOT NULL,
    did        TEXT NOT NULL,
    device     TEXT NOT NULL,
    endpoint   TEXT NOT NULL,
    p256dh     BLOB NOT NULL,
    auth       BLOB NOT NULL,
    server_key BLOB NOT NULL,
    url        TEXT NOT NULL,
    PRIMARY KEY (account, did, device),
    FOREIGN KEY (did, device) REFERENCES catbird_devices (did, id) ON DELETE CASCADE
) STRICT;
CREATE INDEX catbird_push_subscriptions_device ON catbird_push_subscriptions (did, device);

-- NULL until the member mutes or unmutes the conversation. Until then, its predecessor's value applies.
ALTER TABLE members ADD COLUMN catbird_muted INTEGER;
