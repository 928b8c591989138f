-- Every node that can use this database sets max_size itself.

-- +goose NO TRANSACTION
-- +goose Up
DROP TRIGGER IF EXISTS catbird_forget_push_size ON catbird_push_subscriptions;
DROP FUNCTION IF EXISTS catbird_forget_push_size;
