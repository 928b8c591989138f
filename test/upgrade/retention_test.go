package upgrade

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/test/harness"
	"catbird/test/sqlitetest"
)

func isEmbedded(database harness.Option) bool {
	c := harness.Settings(database)
	return c.Embedded()
}

// queryInt runs a statement in a database of either kind, and returns its only value.
func queryInt(t *testing.T, database harness.Option, statement string) (n int64) {
	t.Helper()
	driver, source := "pgx", harness.Settings(database).Database.URL.Reveal()
	if isEmbedded(database) {
		driver, source = "sqlite", filepath.Join(dataDirOf(database), server.EmbeddedFile)
	}
	db := must(sql.Open(driver, source))
	defer func() { _ = db.Close() }()
	if err := db.QueryRowContext(t.Context(), statement).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

// forEachUpgrade calls f with the recorded databases of a release. start upgrades the database, and returns it with its node.
func forEachUpgrade(t *testing.T, release string, stores []string, f func(t *testing.T, old *fixture, start func() (harness.Option, *harness.Node))) {
	for _, store := range stores {
		t.Run(release+"/"+store, func(t *testing.T) {
			recorded := store
			if store == "transfer" {
				recorded = "sqlite"
			}
			old := openFixture(t, release, recorded)
			f(t, old, func() (harness.Option, *harness.Node) {
				database := old.database
				if store == "transfer" {
					database = transferred(t, old.dir)
				}
				return database, harness.Start(t, old.database, database, harness.Actors(true), reusableTokens)
			})
		})
	}
}

// Release 0.2 stored a proposal like any other message. Its recordings contain no proposal, so the test gives a
// recorded message the header of a proposal.
func TestOldProposalsOutlastTheirExpiry(t *testing.T) {
	const header = "0001000202aa010000000000000001" // a private message of aa01 in epoch 1
	forEachUpgrade(t, "21f0b9e", []string{"sqlite", "postgres", "transfer"}, func(t *testing.T, old *fixture, start func() (harness.Option, *harness.Node)) {
		set := `ciphertext = x'` + header + `%s', expires_at = created_at`
		if !isEmbedded(old.database) {
			set = `ciphertext = '\x` + header + `%s', expires_at = created_at`
		}
		for seq, content := range map[int]string{2: "02", 5: "01"} {
			queryInt(t, old.database, fmt.Sprintf(`UPDATE messages SET `+set+` WHERE convo_id = 'aa01' AND seq = %d RETURNING seq`, content, seq))
		}
		_, n := start()
		has := map[int64]bool{}
		for _, m := range harness.ReadLog(t, harness.Client(t, nil, n.URL), "aa01", alice) {
			has[m.Seq] = true
		}
		if !has[2] || has[5] {
			t.Errorf("the log has %v, want the proposal at 2, but not the expired message at 5", has)
		}
		checkIntegrity(t, n.Admin(t))
	})
}

// The embedded database of release 0.3 stored no time for a removal.
func TestOldRemovalsAreDatedAtTheUpgrade(t *testing.T) {
	forEachUpgrade(t, "7100726", []string{"sqlite", "postgres", "transfer"}, func(t *testing.T, old *fixture, start func() (harness.Option, *harness.Node)) {
		if !isEmbedded(old.database) { // set the placeholder time that a transfer by releases 0.4 to 0.6 has stored
			queryInt(t, old.database, `UPDATE catbird_removed_devices SET removed_at = '1970-01-01 00:00:00.000001Z' WHERE id = 'stolen' RETURNING 1`)
		}
		before := time.Now().Add(-time.Second)
		_, n := start()
		_, got := exchange{Caller: erin, Endpoint: "getDevices?deviceId=stolen"}.call(t, n.URL)
		fields, _ := got.(object)
		if at, err := time.Parse(time.RFC3339, fmt.Sprint(fields["removedAt"])); err != nil || at.Before(before) || at.After(time.Now()) {
			t.Errorf("got %v, want a removal at the time of the upgrade", got)
		}
	})
}

// wantAYear checks what a node announces, and when a new message expires.
func wantAYear(t *testing.T, database harness.Option, n *harness.Node) {
	t.Helper()
	want, least := conversation.LongRetention, conversation.LongRetention
	if isEmbedded(database) {
		least = conversation.ShortRetention
	}
	if !n.Logged("MESSAGE_RETENTION=30d") {
		t.Error("the log does not say how to keep 30 days")
	}
	_, got := post(alice, "createSession", object{}).call(t, n.URL)
	if fields, _ := got.(object); fields["retentionSeconds"] != want.Seconds() || fields["minRetentionSeconds"] != least.Seconds() {
		t.Errorf("got the session %v, want a retention of %v", got, want)
	}
	client := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, client, 2)
	must(client.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}))
	life := `(expires_at - created_at) / 1000000`
	if !isEmbedded(database) {
		life = `extract(epoch FROM expires_at - created_at)::bigint`
	}
	if got := queryInt(t, database, `SELECT `+life+` FROM messages WHERE convo_id = '`+g.ID+`'`); got != int64(want.Seconds()) {
		t.Errorf("a new message is kept for %d s, want %v", got, want)
	}
}

func TestExistingInstallationsKeepAYear(t *testing.T) {
	forEachUpgrade(t, "eee38e57", []string{"sqlite", "backup", "postgres"}, func(t *testing.T, _ *fixture, start func() (harness.Option, *harness.Node)) {
		database, n := start()
		wantAYear(t, database, n)
	})
}

func TestTheYearSurvivesARestoreAndATransfer(t *testing.T) {
	backup, dir := filepath.Join(t.TempDir(), "backup.db"), t.TempDir()
	must(0, sqlite.Backup(t.Context(), sqlitetest.Dir(t), backup))
	must(0, sqlite.Restore(t.Context(), backup, dir))
	t.Run("restore", func(t *testing.T) {
		wantAYear(t, harness.DataDir(dir), harness.Start(t, harness.DataDir(dir), reusableTokens))
	})
	database := transferred(t, dir)
	if n := queryInt(t, database, `SELECT count(*) FROM messages WHERE expires_at > now() + interval '364 days'`); n != 1 {
		t.Errorf("%d transferred messages have kept their year, want 1", n)
	}
	wantAYear(t, database, harness.Start(t, database, reusableTokens))
}
