-- The share of the conversations that actors serve, and the plan that raises it. A row in catbird_rollback overrides
-- the share with 0.

-- +goose Up

-- version: a random number that each write replaces.
-- percent: 0 if the nodes' settings decide.
-- set_at:  when percent was set. A node applies each setting once, so that its flags can still be changed.
-- plan:    JSON with the steps, the progress and the measurements, which must outlast restarts. '' without a plan.
CREATE TABLE IF NOT EXISTS catbird_rollout (
	id      integer PRIMARY KEY CHECK (id = 1),
	version bigint NOT NULL,
	percent integer NOT NULL,
	set_at  timestamptz,
	plan    text NOT NULL
);
