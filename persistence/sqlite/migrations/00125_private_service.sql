-- Whether the service is private. PostgreSQL's migration of the same number describes the table.

-- +goose Up
CREATE TABLE catbird_private_service (id INTEGER PRIMARY KEY) STRICT;
