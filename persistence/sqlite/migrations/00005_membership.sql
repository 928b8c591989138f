-- catbird_joined_seq: the seq from which a member may read the log; NULL means from the start.

-- +goose Up
ALTER TABLE members ADD COLUMN catbird_joined_seq INTEGER;
