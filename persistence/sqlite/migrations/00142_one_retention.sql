-- Every database has the same default retention, so none needs a marker.

-- +goose Up
DROP TABLE IF EXISTS catbird_long_retention;
