// Package lease keeps the owners of conversations in Redis up to date, so that
// other nodes find them without querying the database.
//
// The entries are hints. A missing or outdated entry costs an extra request; the
// claim in the database decides which node may serve a conversation.
package lease
