-- Whether the service is private, so that it stays so if its settings are lost or emptied.

-- +goose Up

-- It has one row from the start of a private node until the start of one with PRIVATE_SERVICE=false. The allowed
-- accounts cannot show this: a public service can have some, and a private one none.
CREATE TABLE IF NOT EXISTS catbird_private_service (id bigint PRIMARY KEY);
