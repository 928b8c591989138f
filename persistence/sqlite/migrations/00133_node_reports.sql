-- catbird_sessions.report: the node's state, settings and pauses as JSON, which only the node itself has. A node that
-- ends its own session deletes the report, so an ended session with a report has expired.

-- +goose Up
ALTER TABLE catbird_sessions ADD COLUMN report TEXT;
