-- catbird_sessions.report: the node's state, settings and pauses as JSON, which only the node itself has. A node that
-- ends its own session deletes the report, so an ended session with a report has expired.

-- +goose NO TRANSACTION
-- +goose Up
ALTER TABLE catbird_sessions ADD COLUMN IF NOT EXISTS report text;

-- A node of release 0.6 saves no report, and any other can die before its first.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION catbird_session_expired() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
	NEW.report := '{}';
	RETURN NEW;
END $$;
-- +goose StatementEnd

CREATE OR REPLACE TRIGGER catbird_session_expired BEFORE UPDATE OF ended ON catbird_sessions FOR EACH ROW
	WHEN (NEW.ended AND NOT OLD.ended AND OLD.report IS NULL AND OLD.application_name <> current_setting('application_name'))
	EXECUTE FUNCTION catbird_session_expired();
