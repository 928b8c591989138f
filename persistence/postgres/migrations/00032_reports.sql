-- Messages that members have reported, with their revealed content.

-- +goose Up

-- account is the reporter. deliver_at is when the webhook is called next, and NULL once it has the report.
CREATE TABLE IF NOT EXISTS catbird_reports (
	account    text NOT NULL,
	id         text NOT NULL UNIQUE,
	sender     text NOT NULL,
	convo_id   text NOT NULL,
	seq        bigint NOT NULL,
	sent_at    timestamptz NOT NULL,
	created_at timestamptz NOT NULL,
	closed_at  timestamptz,
	deliver_at timestamptz,
	reason     text NOT NULL,
	note       text NOT NULL DEFAULT '',
	content    bytea NOT NULL,
	PRIMARY KEY (account, id)
);
CREATE INDEX IF NOT EXISTS catbird_reports_age ON catbird_reports (created_at, id);
CREATE INDEX IF NOT EXISTS catbird_reports_undelivered ON catbird_reports (deliver_at) WHERE deliver_at IS NOT NULL;
