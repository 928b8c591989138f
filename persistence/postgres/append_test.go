package postgres

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/servers"
)

// A batch that the database rejects does not affect the other batches of a call.
func TestAppendIsolatesRejectedBatches(t *testing.T) {
	s, conn := newStore(t)
	run(t, conn, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF NEW.ciphertext = 'bad' THEN RAISE EXCEPTION 'no'; END IF; RETURN NEW; END $$;
		CREATE TRIGGER refuse BEFORE INSERT ON messages FOR EACH ROW EXECUTE FUNCTION refuse()`)
	ses := session(t, s)
	var batches []*conversation.WriteBatch
	for i := range 5 {
		convo := fmt.Sprintf("a%d", i)
		newConvo(t, s, convo, "did:plc:alice")
		data := "good"
		if i == 2 {
			data = "bad"
		}
		batches = append(batches, batchOf(t, claim(t, s, ses, convo), request(convo, "did:plc:alice", message(data))))
	}
	out, err := s.Append(timeout(t), batches)
	want := []persistence.AppendOutcome{persistence.Appended, persistence.Appended, persistence.Failed, persistence.Appended, persistence.Appended}
	if err != nil || !slices.Equal(out, want) {
		t.Fatalf("got %v, %v, want %v", out, err, want)
	}
	out, err = s.Append(timeout(t), batches[2:3])
	if err != nil || out[0] != persistence.Failed {
		t.Fatalf("the bad batch alone: got %v, %v; want Failed", out, err)
	}
}

// A locked conversation does not fail the other batches of a call, and its own batch gets the cause.
func TestAppendNamesALock(t *testing.T) {
	url := servers.Postgres(t)
	s, conn := prepare(t, url, func(c *Config) { c.LockTimeout = 50 * time.Millisecond }), connect(t, url)
	ses := session(t, s)
	var batches []*conversation.WriteBatch
	for _, convo := range []string{"aa", "bb"} {
		newConvo(t, s, convo, "did:plc:alice")
		batches = append(batches, batchOf(t, claim(t, s, ses, convo), request(convo, "did:plc:alice", message("x"))))
	}
	run(t, conn, "BEGIN; SELECT FROM conversations WHERE id = 'aa' FOR UPDATE")
	out, err := s.Append(timeout(t), batches)
	if err != nil || !slices.Equal(out, []persistence.AppendOutcome{persistence.Failed, persistence.Appended}) {
		t.Fatalf("got %v, %v; want only the first to fail", out, err)
	}
	if r := batches[0].Refusal; r == nil || r.Code != conversation.Unavailable || r.Message != persistence.ErrLocked.Error() {
		t.Errorf("the locked batch got %v, want the lock as the cause", r)
	}
}

// A batch that contains a stored row is the only one rejected, even though the duplicate is
// detected only on insert.
func TestAppendDetectsStoredRows(t *testing.T) {
	s, _ := newStore(t)
	ses := session(t, s)
	newConvo(t, s, "aa", "did:plc:alice")
	newConvo(t, s, "bb", "did:plc:alice")
	r := request("aa", "did:plc:alice", message("once"))
	first := batchOf(t, claim(t, s, ses, "aa"), r)
	if _, err := s.Append(timeout(t), []*conversation.WriteBatch{first}); err != nil {
		t.Fatal(err)
	}
	again := batchOf(t, claim(t, s, ses, "aa"), request("aa", "did:plc:alice", message("fresh")), r)
	other := batchOf(t, claim(t, s, ses, "bb"), request("bb", "did:plc:alice", message("other")))
	out, err := s.Append(timeout(t), []*conversation.WriteBatch{again, other})
	if err != nil || out[0] != persistence.Repeated || out[1] != persistence.Appended {
		t.Fatalf("got %v, %v, want a repeat and an append", out, err)
	}
	// A batch with a stored idempotency key is rejected, too.
	keyed := request("bb", "did:plc:alice", message("keyed"))
	keyed.Key = "k"
	out, err = s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, claim(t, s, ses, "bb"), keyed)})
	if err != nil || out[0] != persistence.Appended {
		t.Fatalf("got %v, %v; want Appended", out, err)
	}
	keyed.ID = newID()
	out, err = s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, claim(t, s, ses, "bb"), keyed)})
	if err != nil || out[0] != persistence.Repeated {
		t.Fatalf("the key again: %v, %v, want a repeat", out, err)
	}
}

// Updates of conversations and members are heap-only (HOT): they change no index.
func TestUpdatesAreHOT(t *testing.T) {
	s, conn := newStore(t)
	ses := session(t, s)
	newConvo(t, s, "aa", "did:plc:alice", "did:plc:bob", "did:plc:carol")
	c := claim(t, s, ses, "aa")
	for range 50 {
		wb := batchOf(t, c, request("aa", "did:plc:alice", message("x")), request("aa", "did:plc:bob", message("y")))
		if out, err := s.Append(timeout(t), []*conversation.WriteBatch{wb}); err != nil || out[0] != persistence.Appended {
			t.Fatalf("append: got %v, %v; want Appended", out, err)
		}
		c.State.Seq = wb.Seq
		if err := s.UpdateUnread(timeout(t), []string{"aa"}); err != nil {
			t.Fatal(err)
		}
	}
	s.Close() // connections report statistics when they close
	for _, table := range []string{"conversations", "members"} {
		const share = `SELECT coalesce(sum(n_tup_hot_upd) * 100 / nullif(sum(n_tup_upd), 0), -1)::int FROM pg_stat_user_tables WHERE relname = $1 AND n_tup_upd >= 100`
		got := -1
		for deadline := time.Now().Add(20 * time.Second); got < 0 && time.Now().Before(deadline); {
			run(t, conn, "SELECT pg_stat_clear_snapshot()")
			got = value[int](t, conn, share, table)
		}
		if got < 90 {
			t.Errorf("%d%% of the updates of %s are HOT, want at least 90%%", got, table)
		}
	}
}

// All kinds of changes run concurrently on the same conversations, in any order. There
// are no deadlocks, no lost messages, and the unread counts are exact.
func TestConcurrentOperations(t *testing.T) {
	s, conn := newStore(t)
	run(t, conn, "SET deadlock_timeout = '1s'")
	const n, rounds = 8, 25
	members := []string{"did:plc:alice", "did:plc:bob", "did:plc:carol"}
	var convos []string
	for i := range n {
		convos = append(convos, fmt.Sprintf("%02x", i))
		newConvo(t, s, convos[i], members[0], members[1:]...)
	}
	someConvos := func() []string {
		c := slices.Clone(convos)
		rand.Shuffle(n, func(i, j int) { c[i], c[j] = c[j], c[i] })
		return c[:1+rand.IntN(n)]
	}
	ctx := timeout(t)
	var sent [n]int
	var mu sync.Mutex
	count := func(convo string) {
		mu.Lock()
		defer mu.Unlock()
		sent[slices.Index(convos, convo)]++
	}
	appends := func(ses string) error {
		for range rounds {
			claims, err := s.Claim(ctx, ses, someConvos())
			if err != nil {
				return err
			}
			var batches []*conversation.WriteBatch
			var release []persistence.Claim
			for _, c := range claims {
				if c.Outcome == persistence.ClaimGranted {
					batches = append(batches, batchOf(t, c, request(c.Convo, members[0], message("x"))))
					release = append(release, persistence.Claim{Convo: c.Convo, Fence: c.Fence})
				}
			}
			rand.Shuffle(len(batches), func(i, j int) { batches[i], batches[j] = batches[j], batches[i] })
			out, err := s.Append(ctx, batches)
			if err != nil {
				return err
			}
			for i, o := range out {
				switch o {
				case persistence.Appended:
					count(batches[i].Convo)
				case persistence.Failed:
					return fmt.Errorf("an append to %s failed", batches[i].Convo)
				}
			}
			if err := s.Release(ctx, ses, release); err != nil {
				return err
			}
		}
		return nil
	}
	executeAll := func() error {
		for range rounds {
			convo := convos[rand.IntN(n)]
			_, err := s.ExecuteDirect(ctx, request(convo, members[0], message("y")), envNow())
			var ownedErr *persistence.OwnedElsewhereError
			if err == nil {
				count(convo)
			} else if !errors.As(err, &ownedErr) {
				return err
			}
		}
		return nil
	}
	maintain := func() error {
		for range rounds {
			if err := s.UpdateUnread(ctx, someConvos()); err != nil {
				return err
			}
			if _, err := s.MarkRead(ctx, convos[rand.IntN(n)], members[2], int64(rand.IntN(20))); err != nil && conversation.CodeOf(err) != conversation.NotMember {
				return err
			}
			if _, err := s.DeleteExpired(ctx, persistence.Retention{Requests: time.Hour, Welcomes: time.Hour, Sessions: time.Hour}, 10); err != nil {
				return err
			}
		}
		return nil
	}
	var wg sync.WaitGroup
	errs := make(chan error, 8)
	for range 2 {
		ses := session(t, s)
		wg.Go(func() { errs <- appends(ses) })
		wg.Go(func() { errs <- executeAll() })
		wg.Go(func() { errs <- maintain() })
	}
	wg.Wait()
	close(errs)
	for err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.UpdateUnread(ctx, convos); err != nil {
		t.Fatal(err)
	}
	for i, convo := range convos {
		v, err := s.Convo(ctx, convo, members[1])
		if err != nil || int(v.Unread) != sent[i] {
			t.Errorf("%s: %d unread, %v, want all %d messages", convo, v.Unread, err, sent[i])
		}
	}
	if found, err := s.Integrity(ctx, time.Time{}); err != nil || !found.Clean() {
		t.Errorf("integrity: got %+v, %v; want no findings", found, err)
	}
	if got := value[int](t, conn, `SELECT deadlocks::int FROM pg_stat_database WHERE datname = current_database()`); got != 0 {
		t.Errorf("got %d deadlocks, want 0", got)
	}
}

func TestFirstChangeTakesTwoRoundTripsAndOneTransaction(t *testing.T) {
	const convo, alice = "c0ffee", "did:plc:alice"
	s, conn := newStore(t)
	newConvo(t, s, convo, alice)
	owner := session(t, s)
	const versionSQL = `SELECT xmin::text || ' ' || xmax::text FROM conversations`
	created := value[string](t, conn, versionSQL)
	roundTrips := func() int64 { return s.journal.p.Stat().AcquireCount() + s.main.p.Stat().AcquireCount() } // one for each pipeline
	before := roundTrips()

	peeks, err := s.Peek(timeout(t), []string{convo})
	if err != nil {
		t.Fatal(err)
	}
	if got := value[string](t, conn, versionSQL); got != created {
		t.Errorf("the peek has written or locked the row: its transactions were %s, and are %s", created, got)
	}
	r := request(convo, alice, conversation.Commit{Commit: []byte("commit")})
	r.Key = "key"
	wb := batchOf(t, persistence.ClaimResult{Convo: convo, State: peeks[0].State, Fence: peeks[0].Fence}, r)
	wb.Claim, wb.BaseRev = owner, peeks[0].Rev
	if out, err := s.Append(timeout(t), []*conversation.WriteBatch{wb}); err != nil || out[0] != persistence.Appended {
		t.Fatalf("append: %v, %v", out, err)
	}
	if n := roundTrips() - before; n != 2 {
		t.Errorf("%d round trips, want 2", n)
	}
	if !value[bool](t, conn, `SELECT c.catbird_claim = $1 AND c.xmin = m.xmin FROM conversations c, messages m`, owner) {
		t.Error("the claim and the commit were not written by one transaction")
	}
}
