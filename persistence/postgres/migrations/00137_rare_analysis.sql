-- Autovacuum analyzes a table after a tenth of its rows have changed, which is about every minute for these tables.
-- Each time, every connection must plan all statements on the table again, and requests wait for that. The changes
-- are mostly to counters, which no plan depends on.

-- +goose NO TRANSACTION
-- +goose Up

ALTER TABLE conversations SET (autovacuum_analyze_scale_factor = 10);
ALTER TABLE members SET (autovacuum_analyze_scale_factor = 10);
ALTER TABLE catbird_sessions SET (autovacuum_analyze_threshold = 100000);
