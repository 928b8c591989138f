-- How far each member has read. PostgreSQL's migration of the same number describes the columns.

-- +goose Up
ALTER TABLE members ADD COLUMN catbird_read_seq INTEGER;
ALTER TABLE members ADD COLUMN catbird_read_count INTEGER;
