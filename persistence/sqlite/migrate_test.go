package sqlite

import (
	"io/fs"
	"testing"
	"time"

	"github.com/pressly/goose/v3"

	"catbird/conversation"
)

// migratedFrom runs statements on a database of an earlier version, and returns its prepared store.
func migratedFrom(t *testing.T, version int64, statements string) *Store {
	t.Helper()
	s, err := Open(t.Context(), Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	db, err := openDB(s.path)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	files, err := fs.Sub(migrations, "migrations")
	if err != nil {
		t.Fatal(err)
	}
	p, err := goose.NewProvider(goose.DialectSQLite3, db, files, goose.WithTableName(versionTable), goose.WithDisableGlobalRegistry(true))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.UpTo(t.Context(), version); err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), statements); err != nil {
		t.Fatal(err)
	}
	if err := s.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

// Migration 7 changes how unread counts are stored, but not their values.
func TestMigrationKeepsUnreadCounts(t *testing.T) {
	// Of bob's unread messages, 3 are counted. One of the last two messages is his own.
	s := migratedFrom(t, 6, `
		INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_last_activity, catbird_seq, catbird_folded_seq)
			VALUES ('aa', 'alice', 1, 1, 'aa', 1, 6, 4);
		INSERT INTO members (convo_id, member_did, user_did, joined_at, unread_count, catbird_counted_seq)
			VALUES ('aa', 'alice', 'alice', 1, 0, 5), ('aa', 'bob', 'bob', 1, 3, 4);
		INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, created_at, ciphertext)
			SELECT value, 'aa', iif(value = 6, 'bob', 'alice'), 'app', 0, value, 1, x'' FROM json_each('[1, 2, 3, 4, 5, 6]')`)
	unread := func(when string, want map[string]int64) {
		t.Helper()
		for did, n := range want {
			if v, err := s.Convo(t.Context(), "aa", did); err != nil || v.Unread != n {
				t.Errorf("%s: %s has %d unread, %v, want %d", when, did, v.Unread, err, n)
			}
		}
	}
	unread("after the migration", map[string]int64{"alice": 1, "bob": 4})
	if _, err := s.MarkRead(t.Context(), "aa", "bob", 3); err != nil {
		t.Fatal(err)
	}
	unread("after bob has read up to 3", map[string]int64{"alice": 1, "bob": 2})
}

// Release 21f0b9e could give the creator's role to an invitee.
func TestMigrationPassesCreatorToAcceptedMember(t *testing.T) {
	s := migratedFrom(t, 16, `
		INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_last_activity)
			VALUES ('aa', 'bob', 1, 1, 'aa', 1), ('bb', 'bob', 1, 1, 'bb', 1);
		INSERT INTO members (convo_id, member_did, user_did, joined_at, catbird_invited)
			VALUES ('aa', 'bob', 'bob', 1, 1), ('aa', 'carol', 'carol', 3, 0), ('aa', 'dave', 'dave', 2, 0), ('bb', 'bob', 'bob', 1, 1)`)
	for convo, want := range map[string]string{"aa": "dave", "bb": "bob"} {
		if v, err := s.Convo(t.Context(), convo, "bob"); err != nil || v.Creator != want {
			t.Errorf("%s: got the creator %s, %v; want %s", convo, v.Creator, err, want)
		}
	}
}

// Reports from before migration 66 name no uploads.
func TestMigrationKeepsTheFilesOfOpenReports(t *testing.T) {
	s := migratedFrom(t, 50, `
		INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_last_activity) VALUES ('aa', 'alice', 1, 1, 'aa', 1);
		INSERT INTO catbird_uploads (account, id, convo_id, size, sha256, attached, created_at, writable_until, expires_at)
			SELECT 'alice', value, 'aa', 1, x'', 1, 1, 1, (unixepoch() + 3600) * 1000000 FROM json_each('["open", "closed"]');
		INSERT INTO catbird_attachments (convo_id, seq, upload_id, account, expires_at) SELECT 'aa', length(id), id, account, expires_at FROM catbird_uploads;
		INSERT INTO catbird_reports (account, id, sender, convo_id, seq, sent_at, created_at, closed_at, reason, content)
			SELECT 'bob', id, account, 'aa', length(id), 1, unixepoch() * 1000000, iif(id = 'closed', 1, NULL), '', x'00' FROM catbird_uploads`)
	if _, err := s.EraseAccountRows(t.Context(), "alice", 10); err != nil {
		t.Fatal(err)
	}
	if taken, err := s.TakeExpiredUploads(t.Context(), 0, 10); err != nil || len(taken) != 1 || taken[0].ID != "closed" {
		t.Errorf("the erasure deletes %v, %v, want only the file of the closed report", taken, err)
	}
	var expires time.Time
	err := s.query(t.Context(), "read the expiry", func(c *conn) error {
		return c.row(`SELECT expires_at FROM catbird_uploads WHERE id = 'open'`).scan((*storedTime)(&expires))
	})
	if err != nil || !expires.Equal(conversation.KeptForever) {
		t.Errorf("the file of the open report expires at %v, %v, want never", expires, err)
	}
}
