package postgres

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/servers"
)

// legacySend sends a message like the legacy server: its seq is MAX + 1, without a lock,
// and the unread counts of all others increase by one.
func legacySend(t testing.TB, conn *pgx.Conn, convo, sender string) {
	t.Helper()
	id := newID()
	run(t, conn, `INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at)
		SELECT $1, $2, $3, 'app', c.current_epoch, coalesce((SELECT max(seq) FROM messages WHERE convo_id = $2), 0) + 1, 'old', now()
		FROM conversations c WHERE c.id = $2`, id, convo, sender)
	run(t, conn, `UPDATE members SET unread_count = unread_count + 1 WHERE convo_id = $1 AND member_did <> $2 AND left_at IS NULL`, convo, sender)
}

// legacyCommit commits like the legacy server: it inserts a row without a seq, and then
// updates the epoch.
func legacyCommit(t testing.TB, conn *pgx.Conn, convo, sender string, bytes []byte) {
	t.Helper()
	epoch := value[int64](t, conn, `SELECT current_epoch FROM conversations WHERE id = $1`, convo) + 1
	run(t, conn, `INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, ciphertext, created_at)
		VALUES ($1, $2, $3, 'commit', $4, $5, now())`, newID(), convo, sender, epoch, bytes)
	run(t, conn, `UPDATE conversations SET current_epoch = $2, updated_at = now() WHERE id = $1`, convo, epoch)
}

// legacyStore returns a store on a database of the legacy server.
func legacyStore(t *testing.T, ddl string, change ...func(*Config)) (*Store, *pgx.Conn) {
	t.Helper()
	url := servers.Postgres(t)
	conn := connect(t, url)
	run(t, conn, ddl)
	insertLegacyRows(t, conn)
	return prepare(t, url, change...), conn
}

func readPage(t *testing.T, s *Store, q persistence.MessagesQuery) persistence.MessagesPage {
	t.Helper()
	if q.Limit == 0 {
		q.Limit = 50
	}
	p, err := s.Messages(timeout(t), q)
	if err != nil {
		t.Fatalf("messages: %v", err)
	}
	return p
}

func ids(messages []persistence.Message) []string {
	out := []string{}
	for _, m := range messages {
		out = append(out, m.ID)
	}
	return out
}

func TestReadLegacyRows(t *testing.T) {
	for name, ddl := range map[string]string{"Plain": minimalLegacySchema, "Full": fullLegacySchema} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := legacyStore(t, ddl)
			zero := int64(0)
			for _, c := range []struct {
				what string
				q    persistence.MessagesQuery
				want []string
				last int64
			}{
				{"intact, newest", persistence.MessagesQuery{Convo: legacyIntact, Caller: "did:plc:bob"}, []string{"11", "12", "13", "14", "16"}, 6},
				{"intact, two", persistence.MessagesQuery{Convo: legacyIntact, Caller: "did:plc:bob", Limit: 2}, []string{"14", "16"}, 6},
				{"intact, after an id", persistence.MessagesQuery{Convo: legacyIntact, Caller: "did:plc:bob", SinceID: "12", Limit: 2}, []string{"13", "14"}, 6},
				{"intact, former member", persistence.MessagesQuery{Convo: legacyIntact, Caller: "did:plc:dave"}, []string{"11", "12"}, 2},
				{"forked, all", persistence.MessagesQuery{Convo: legacyForked, Caller: "did:plc:bob"}, []string{"21", "22", "23", "24"}, 3},
				{"forked, page does not split a duplicate seq", persistence.MessagesQuery{Convo: legacyForked, Caller: "did:plc:bob", SinceSeq: &zero, Limit: 2}, []string{"21"}, 3},
				{"forked, ID cursor inside a duplicate seq", persistence.MessagesQuery{Convo: legacyForked, Caller: "did:plc:bob", SinceID: "22"}, []string{"23", "24"}, 3},
				{"no seq, newest", persistence.MessagesQuery{Convo: legacyNoSeq, Caller: "did:plc:bob"}, []string{"31", "32", "33", "34"}, 1},
				{"no seq, two", persistence.MessagesQuery{Convo: legacyNoSeq, Caller: "did:plc:bob", Limit: 2}, []string{"33", "34"}, 1},
				{"no seq, from the start", persistence.MessagesQuery{Convo: legacyNoSeq, Caller: "did:plc:bob", SinceSeq: &zero}, []string{"34"}, 1},
				{"no seq, after a row without a seq", persistence.MessagesQuery{Convo: legacyNoSeq, Caller: "did:plc:bob", SinceID: "32"}, []string{"33", "34"}, 1},
			} {
				p := readPage(t, s, c.q)
				if got := ids(p.Messages); !slices.Equal(got, c.want) || p.LastSeq != c.last {
					t.Errorf("%s: got %v, last %d, want %v, last %d", c.what, got, p.LastSeq, c.want, c.last)
				}
			}
			for convo, want := range map[string][]string{
				legacyIntact: {"11", "14"}, legacyForked: {"21", "22", "23"}, legacyNoSeq: {"31", "32", "33"}, legacySkipped: {"41", "42"},
			} {
				p, err := s.Commits(timeout(t), persistence.CommitsQuery{Convo: convo, Caller: "did:plc:bob", Limit: 50, MaxBytes: 1 << 20})
				if err != nil || !slices.Equal(ids(p.Commits), want) {
					t.Errorf("commits of %s: got %v, %v, want %v", convo, ids(p.Commits), err, want)
				}
			}
			w, err := s.Welcome(timeout(t), legacyIntact, "did:plc:bob", "")
			if err != nil || string(w.Data) != "welcome" || w.Epoch != 2 || w.Seq != 4 {
				t.Errorf("welcome: got %+v, %v, want the welcome of the commit at epoch 2, seq 4", w, err)
			}
			v, err := s.Convo(timeout(t), legacyIntact, "did:plc:bob")
			if err != nil || v.Unread != 2 || v.Epoch != 2 || len(v.Members) != 3 || v.LastMessageAt.IsZero() {
				t.Errorf("conversation: got %+v, %v; want 2 unread, epoch 2, 3 members and a last message", v, err)
			}
		})
	}
}

// After the legacy server is retired, conversations no longer depend on its rows.
// Readers get the same results.
func TestRetireLegacyServer(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema)
	const bob = "did:plc:bob"
	read := func() (out string) {
		t.Helper()
		p, err := s.Convos(timeout(t), persistence.ConvosQuery{Caller: bob, Limit: 50})
		if err != nil || len(p.Convos) != 4 {
			t.Fatalf("%d conversations, %v, want 4", len(p.Convos), err)
		}
		for _, v := range p.Convos {
			commits, err := s.Commits(timeout(t), persistence.CommitsQuery{Convo: v.ID, Caller: bob, Limit: 50, MaxBytes: 1000})
			if err != nil {
				t.Fatal(err)
			}
			out += fmt.Sprintf("%+v\n%+v\n%+v\n", v, readPage(t, s, persistence.MessagesQuery{Convo: v.ID, Caller: bob}), commits)
		}
		return out
	}
	before := read()
	deleteExpired(t, s, keepAll, 10)
	if n := value[int](t, conn, `SELECT count(*)::int FROM conversations WHERE catbird_messages IS NOT NULL AND catbird_legacy_rows`); n != 4 {
		t.Fatalf("%d conversations were converted, want 4", n)
	}
	if after := read(); after != before {
		t.Errorf("after the conversion: got\n%s\nwant\n%s", after, before)
	}
}

// Damaged conversations continue after their last epoch and seq, without further damage.
func TestDamagedLegacyConversations(t *testing.T) {
	for name, ddl := range map[string]string{"Plain": minimalLegacySchema, "Full": fullLegacySchema} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := legacyStore(t, ddl)
			ctx := timeout(t)
			before, err := s.Integrity(ctx, time.Time{})
			if err != nil {
				t.Fatal(err)
			}
			if before.DuplicateEpochs.Count != 1 || before.MissingEpochs.Count != 2 || before.SequenceGaps.Count != 1+3 || before.EpochMismatches.Count != 2 {
				t.Errorf("integrity: got %+v, want 1 duplicate epoch, 2 missing epochs, 4 gaps and 2 mismatches", before)
			}
			for convo, want := range map[string]struct{ epoch, seq int64 }{
				legacyIntact: {2, 6}, legacyForked: {2, 3}, legacyNoSeq: {3, 1}, legacySkipped: {9, 3},
			} {
				epoch, err := s.Epoch(ctx, convo, "did:plc:bob")
				if err != nil || epoch != want.epoch {
					t.Errorf("epoch of %s: got %d, %v, want %d", convo, epoch, err, want.epoch)
				}
				got := execute(t, s, convo, "did:plc:bob", conversation.Send{Epoch: want.epoch, Ciphertext: []byte("new")})
				if got.Seq != want.seq+1 {
					t.Errorf("next seq of %s: got %d, want %d", convo, got.Seq, want.seq+1)
				}
				got = execute(t, s, convo, "did:plc:alice", conversation.Commit{Commit: []byte("next")})
				if got.Epoch != want.epoch+1 || got.Seq != want.seq+2 {
					t.Errorf("next commit of %s: got %+v, want epoch %d", convo, got, want.epoch+1)
				}
			}
			after, err := s.Integrity(ctx, time.Time{})
			if err != nil {
				t.Fatal(err)
			}
			// The epochs between 4 and 9, which the conversation had skipped, are missing.
			if after.DuplicateEpochs.Count != 1 || after.MissingEpochs.Count != 2+5 || after.SequenceGaps.Count != 1+3 || after.EpochMismatches.Count != 0 {
				t.Errorf("integrity after writing: got %+v, want 1 duplicate epoch, 7 missing epochs, 4 gaps and no mismatch", after)
			}
		})
	}
}

// Catbird and the legacy server can write to the same conversation in turn.
func TestAlternatingWritesWithLegacyServer(t *testing.T) {
	for name, ddl := range map[string]string{"Plain": minimalLegacySchema, "Full": fullLegacySchema} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, conn := legacyStore(t, ddl, withLegacyServer)
			send := func(caller string) conversation.Result {
				t.Helper()
				epoch, err := s.Epoch(timeout(t), legacyIntact, caller)
				if err != nil {
					t.Fatal(err)
				}
				return execute(t, s, legacyIntact, caller, conversation.Send{Epoch: epoch, Ciphertext: []byte("x")})
			}
			unread := func(did string) int64 {
				t.Helper()
				v, err := s.Convo(timeout(t), legacyIntact, did)
				if err != nil {
					t.Fatal(err)
				}
				return v.Unread
			}
			send("did:plc:alice") // 7
			for range 2 {
				legacySend(t, conn, legacyIntact, "did:plc:alice") // 8, 10
				legacyCommit(t, conn, legacyIntact, "did:plc:alice", []byte("old commit"))
				got := execute(t, s, legacyIntact, "did:plc:alice", conversation.Commit{Commit: []byte("c")})
				if want := value[int64](t, conn, `SELECT max(seq) FROM messages WHERE convo_id = $1`, legacyIntact); got.Seq != want {
					t.Fatalf("seq %d, want the last, %d", got.Seq, want)
				}
			}
			if got := send("did:plc:bob"); got.Seq != 12 || got.Epoch != 6 {
				t.Errorf("got %+v, want seq 12 at epoch 6", got)
			}
			if got := unread("did:plc:bob"); got != 2+1+2 {
				t.Errorf("bob has %d unread, want 5 from both servers", got)
			}
			if got := unread("did:plc:alice"); got != 1 {
				t.Errorf("alice has %d unread, want 1", got)
			}
			if _, err := s.MarkRead(timeout(t), legacyIntact, "did:plc:bob", 9); err != nil {
				t.Fatal(err)
			}
			if got := unread("did:plc:bob"); got != 1 {
				t.Errorf("bob has %d unread after seq 9, want the legacy message at 10", got)
			}
			found, err := s.Integrity(timeout(t), time.Time{})
			if err != nil || found.DuplicateEpochs.Count != 1 || found.MissingEpochs.Count != 2 {
				t.Errorf("integrity: got %+v, %v; want 1 duplicate epoch and 2 missing epochs", found, err)
			}
		})
	}
}

// The legacy server does not mark MLS groups. Catbird recognizes them by their commits.
func TestLegacyCommitMakesMLSGroup(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema)
	group := []byte{0, 1, 0, 2, 16, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2, 3}
	leave := request(legacyIntact, "did:plc:bob", conversation.Leave{})
	legacyCommit(t, conn, legacyIntact, "did:plc:alice", append([]byte{0, 1, 0, 9}, "no MLS"...))
	legacyCommit(t, conn, legacyIntact, "did:plc:alice", group)
	session := persistence.Session{ID: newID(), Node: "n", TTL: time.Minute}
	if err := s.StartSession(timeout(t), session); err != nil {
		t.Fatal(err)
	}
	got, err := s.Claim(timeout(t), session.ID, []string{legacyIntact, legacyForked})
	if err != nil || !got[0].State.MLS || got[1].State.MLS || got[0].State.Epoch != 4 {
		t.Fatalf("claim: got %+v, %v; want only the first to be an MLS group, at epoch 4", got, err)
	}
	if got[0].UnreadOutdated {
		t.Error("UnreadOutdated is true for a conversation with only legacy rows, want false")
	}
	if err := s.EndSession(timeout(t), session.ID); err != nil {
		t.Fatal(err)
	}
	res, err := s.ExecuteDirect(timeout(t), leave, envNow())
	if err != nil || res.Epoch != 4 {
		t.Fatalf("leaving an MLS group without a commit: %+v, %v, want epoch 4", res, err)
	}
}

// A legacy group without a commit is recognized by its messages. Members can then only
// be added by a commit.
func TestLegacyMessageMakesMLSGroup(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema)
	message := []byte{0, 1, 0, 2, 16, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 2, 1}
	run(t, conn, `UPDATE messages SET ciphertext = $2 WHERE id = (SELECT id FROM messages WHERE convo_id = $1 AND message_type = 'app' LIMIT 1)`,
		legacyIntact, message)
	add := request(legacyIntact, "did:plc:bob", conversation.AddMembers{DIDs: []string{"did:plc:zoe"}})
	if _, err := s.ExecuteDirect(timeout(t), add, envNow()); conversation.CodeOf(err) != conversation.InvalidCommit {
		t.Errorf("adding a member without a commit: %v, want InvalidCommit", err)
	}
}

// Catbird writes the columns that the legacy server reads, if they exist.
func TestLegacyColumnsAreFilled(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema)
	const convo = "aa"
	newConvo(t, s, convo, "did:plc:alice", "did:plc:bob#phone")
	if got := value[string](t, conn, `SELECT group_id FROM conversations WHERE id = $1`, convo); got != convo {
		t.Errorf("group_id: got %q, want %q", got, convo)
	}
	for did, want := range map[string]string{"did:plc:alice": "did:plc:alice true", "did:plc:bob#phone": "did:plc:bob false"} {
		got := value[string](t, conn, `SELECT user_did || ' ' || is_admin FROM members WHERE convo_id = $1 AND member_did = $2`, convo, did)
		if got != want {
			t.Errorf("members of %s: %q, want %q", did, got, want)
		}
	}
	execute(t, s, convo, "did:plc:alice", conversation.AddMembers{DIDs: []string{"did:plc:carol"}, Welcome: []byte("w")})
	state := func() string {
		t.Helper()
		return value[string](t, conn, `SELECT state || (fetched_at IS NOT NULL) || consumed FROM welcome_messages WHERE convo_id = $1`, convo)
	}
	if got := state(); got != "availablefalsefalse" {
		t.Errorf("state of a new welcome: got %s, want availablefalsefalse", got)
	}
	if _, err := s.Welcome(timeout(t), convo, "did:plc:carol", ""); err != nil {
		t.Fatal(err)
	}
	if got := state(); got != "in_flighttruefalse" {
		t.Errorf("state of a fetched welcome: got %s, want in_flighttruefalse", got)
	}
	for _, c := range []struct {
		success bool
		want    string
	}{{true, "consumedtruetrue"}, {true, "consumedtruetrue"}, {false, "availabletruefalse"}, {false, "availabletruefalse"}} {
		if err := s.ConfirmWelcome(timeout(t), convo, "did:plc:carol", "", c.success); err != nil {
			t.Fatal(err)
		}
		if got := state(); got != c.want {
			t.Errorf("confirmed with %v: %s, want %s", c.success, got, c.want)
		}
	}
	if got := value[int](t, conn, `SELECT count(*)::int FROM messages WHERE catbird_v IS NOT NULL AND (seq IS NULL OR ciphertext IS NULL OR msg_id IS NOT NULL OR idempotency_key IS NOT NULL)`); got != 0 {
		t.Errorf("%d rows written by Catbird have wrong values in legacy columns", got)
	}
}

func TestChoiceOfKeyPackageTable(t *testing.T) {
	otherColumns := `CREATE TABLE key_packages (id text PRIMARY KEY, owner_did text NOT NULL, cipher_suite text NOT NULL, key_package bytea NOT NULL)`
	extraRequired := `CREATE TABLE key_packages (id serial PRIMARY KEY, did text, cipher_suite text, key_data bytea, key_package_hash text,
		created_at timestamptz, expires_at timestamptz, consumed boolean, consumed_at timestamptz, device text NOT NULL)`
	for name, c := range map[string]struct{ ddl, table string }{
		"Legacy": {fullLegacySchema, "key_packages"}, "None": {minimalLegacySchema, "catbird_key_packages"},
		"OtherColumns": {minimalLegacySchema + otherColumns, "catbird_key_packages"}, "ExtraRequiredColumn": {minimalLegacySchema + extraRequired, "catbird_key_packages"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, conn := legacyStore(t, c.ddl)
			k := persistence.KeyPackage{DID: "did:plc:zoe", CipherSuite: suite, Data: []byte("bytes"), Expires: time.Now().Add(time.Hour)}
			r := &conversation.Request{ID: newID(), Caller: k.DID}
			if _, err := s.PublishKeyPackages(timeout(t), persistence.KeyPackageUpload{Request: r, Packages: []persistence.KeyPackage{k}, Limit: 100}); err != nil {
				t.Fatal(err)
			}
			if got := value[int](t, conn, fmt.Sprintf(`SELECT count(*)::int FROM %s`, c.table)); got != 1 {
				t.Errorf("%d rows in %s, want 1", got, c.table)
			}
		})
	}
}

// Hashes of legacy key packages may be missing or in upper case.
func TestLegacyKeyPackages(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema)
	run(t, conn, `INSERT INTO key_packages (did, cipher_suite, key_data, key_package_hash, expires_at) VALUES
		('did:plc:zoe', $1, 'one', NULL, now() + interval '1 day'),
		('did:plc:zoe', $1, 'two', upper(encode(sha256('two'), 'hex')), now() + interval '1 day'),
		('did:plc:zoe', $1, 'ended', NULL, now() - interval '1 day'),
		('did:plc:zoe', $1, 'used', NULL, now() + interval '1 day')`, suite)
	run(t, conn, `UPDATE key_packages SET consumed = true WHERE key_data = 'used'`)
	find := func() []persistence.KeyPackage {
		t.Helper()
		got, err := s.ListKeyPackages(timeout(t), "did:plc:zoe", "")
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	got := find()
	if len(got) != 2 {
		t.Fatalf("found %d key packages, want 2", len(got))
	}
	requests := []conversation.KeyPackageRef{{DID: "did:plc:zoe", Hash: got[0].Hash}, {DID: "did:plc:zoe", Hash: got[1].Hash}}
	execute(t, s, legacyIntact, "did:plc:alice", conversation.AddMembers{DIDs: []string{"did:plc:zoe"}, KeyPackages: requests})
	if got := find(); len(got) != 0 {
		t.Errorf("%d key packages are left, want none", len(got))
	}
	for _, data := range []string{"one", "two", "used"} {
		hash := sha256.Sum256([]byte(data))
		k := persistence.KeyPackage{DID: "did:plc:zoe", CipherSuite: suite, Data: []byte(data), Hash: hash[:], Expires: time.Now().Add(time.Hour)}
		if _, err := s.PublishKeyPackages(context.Background(), persistence.KeyPackageUpload{Request: &conversation.Request{ID: newID(), Caller: k.DID}, Packages: []persistence.KeyPackage{k}, Limit: 1}); err != nil {
			t.Errorf("publish %q again: %v", data, err)
		}
	}
	if got := find(); len(got) != 0 {
		t.Errorf("%d consumed key packages are available again", len(got))
	}
}
