package server_test

import (
	"os"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/server"
	"catbird/test/harness"
	"catbird/test/servers"
)

// The node has no place for a record, and its intervals never end. So only read_versions can notice a change.
func TestOneQueryFindsEveryChange(t *testing.T) {
	t.Parallel()
	url := servers.Postgres(t)
	cfg := harness.Settings(harness.Postgres(url), harness.DataDir(os.DevNull), harness.Actors(true))
	n := harness.StartWithOptions(t, server.Options{Config: cfg, Logger: harness.Logger(t), ModerationInterval: time.Hour})
	api := n.Admin(t)
	hasRollback := func() bool {
		flags, err := api.Flags(t.Context())
		succeeds(t, err)
		return flags.Rollback != nil && !flags.ActorSystem
	}
	for _, c := range []struct {
		statement string
		applied   func() bool
	}{
		{"INSERT INTO catbird_bans VALUES ('" + spammer + "', '', now())", func() bool { return refusal(t, n, spammer) == conversation.AccountBanned }},
		{"DELETE FROM catbird_bans", func() bool { return refusal(t, n, spammer) == "" }},
		{"INSERT INTO catbird_rollback VALUES ('', now())", hasRollback},
		{"DELETE FROM catbird_rollback", func() bool { return !hasRollback() }},
	} {
		execSQL(t, url, c.statement)
		succeeds(t, n.Server.ReadVersions(t.Context()))
		harness.Await(t, c.statement, c.applied)
		harness.Await(t, "an idle node", func() bool { return n.Server.IsIdle(t.Context()) })
	}

	// A restored dump has the same versions, but its tables have other OIDs.
	execSQL(t, url, `ALTER TABLE catbird_file_stores RENAME TO replaced; CREATE TABLE catbird_file_stores (LIKE replaced INCLUDING ALL)`)
	if n.Server.IsIdle(t.Context()) {
		t.Error("the node has not noticed that its database was replaced")
	}
	succeeds(t, n.Server.ReadVersions(t.Context()))
	harness.Await(t, "an idle node", func() bool { return n.Server.IsIdle(t.Context()) })
}
