-- What a push may contain, and which members are due a push about a deletion.

-- +goose NO TRANSACTION
-- +goose Up

-- max_size is 0 unless the device has asked for entries and for pushes about deletions.
ALTER TABLE catbird_push_subscriptions ADD COLUMN IF NOT EXISTS max_size integer NOT NULL DEFAULT 0;
-- A member who has muted the conversation may still have a notification of an earlier message.
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_muted_at timestamptz;
-- The mark lets deletions at several nodes share one push.
ALTER TABLE members ADD COLUMN IF NOT EXISTS catbird_retracted_at timestamptz;

-- A node of release 0.6 replaces a subscription without setting max_size.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_forget_push_size() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	NEW.max_size := 0;
	RETURN NEW;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_forget_push_size BEFORE UPDATE OF endpoint ON catbird_push_subscriptions FOR EACH ROW
	EXECUTE FUNCTION catbird_forget_push_size();
