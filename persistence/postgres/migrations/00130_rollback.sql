-- That an operator has turned actors off on all nodes, so that they stay off on nodes that start later.

-- +goose Up

-- The row with the node '' is the rollback. Another row with the same time means that it has ended for that node.
-- Nothing else shows either fact once the nodes have restarted.
CREATE TABLE IF NOT EXISTS catbird_rollback (
	node     text PRIMARY KEY,
	began_at timestamptz NOT NULL
);
