package erasure_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/redis"
	"catbird/server/erasure"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// remains are the columns that may name an erased account. docs/security.md gives the reasons.
var remains = []string{
	"catbird_blocks.blocked", "catbird_invitations.inviter", "members.catbird_added_by", // of an account that blocks it
	"catbird_devices.account", "catbird_devices.did", // the removal of the device without an id
	"catbird_removed_devices.account", "catbird_removed_devices.did", "catbird_revocations.account", "catbird_decisions.account",
	"catbird_requests.response", // of other accounts, for a day
	"catbird_uploads.account",   // until no URL can store the bytes again
	"conversations.catbird_direct",
	"catbird_reports.sender", // of open reports
	"messages.sender_did",    // of commits and proposals
}

// checkErased checks what is left of erin after populate, and that the others lack nothing.
func (w *world) checkErased() {
	w.t.Helper()
	ctx := w.t.Context()
	w.check(w.store.AddUsage(ctx, []string{bob, erin}, []int64{1, 1})) // nodes store what they have counted seconds later
	if !slices.Contains(w.search(bob), "catbird_usage.account") {
		w.t.Error("bob's usage was not stored")
	}
	for _, column := range w.search(erin) {
		if !slices.Contains(remains, column) {
			w.t.Errorf("%s still names the account", column)
		}
	}
	if found := w.search(secret); len(found) > 0 {
		w.t.Errorf("%v still have its content", found)
	}
	w.eachValue(`SELECT id FROM messages WHERE message_type = 'app' AND sender_did LIKE '`+erin+`%'
		UNION ALL SELECT convo_id FROM members WHERE catbird_added_by = '`+erin+`' AND member_did <> '`+carol+`'
		UNION ALL SELECT convo_id FROM catbird_invitations WHERE inviter = '`+erin+`' AND invitee <> '`+carol+`'
		UNION ALL SELECT id FROM catbird_uploads WHERE account = '`+erin+`' AND NOT deleted
		UNION ALL SELECT convo_id FROM messages WHERE convo_id = '`+notes+`'`,
		func(_ string, id []byte) { w.t.Errorf("the row %s is left", id) })

	if n := harness.Unread(w.t, w.api, group, bob); n != 0 {
		w.t.Errorf("bob has %d unread messages", n)
	}
	page := must(w.api.As(bob).GetMessages(ctx, catbird.GetMessages{ConvoID: group, SinceSeq: new(int64(0)), Deleted: true}))
	if int64(len(page.Messages)+len(page.Deleted)) != page.LastSeq || len(page.Deleted) != 3 || string(page.Messages[1].Ciphertext) != "from bob" {
		w.t.Errorf("bob reads %+v", page)
	}
	if members := must(w.api.As(bob).GetMembers(ctx, group)).Members; len(members) != 1 || !members[0].Admin {
		w.t.Errorf("the members are %+v, want bob as the admin", members)
	}
	if convos := must(w.api.As(carol).GetConvos(ctx, 0, "")).Conversations; len(convos) > 0 {
		w.t.Errorf("the erasure has revealed a blocked invitation: %+v", convos)
	}
	if len(w.search("reported by erin")) == 0 || len(w.search("reported by bob")) == 0 {
		w.t.Error("an open report is gone")
	}
	if !w.hasFile("bob's file") {
		w.t.Error("bob's file is gone")
	}
	w.checkIntegrity()
}

func (w *world) awaitErasure() {
	w.t.Helper()
	harness.Await(w.t, "the erasure", func() bool { return must(w.store.FindErasure(w.t.Context(), erin)) == nil })
}

func TestDeleteAccount(t *testing.T) {
	t.Parallel()
	harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
		if !bool(harness.Settings(node).Actors.Enable) {
			tier.Long(t, "repeats the test without actors")
		}
		w, ctx := newWorld(t, node), t.Context()
		w.populate()
		w.checkExport()
		if err := w.api.As(erin).DeleteAccount(ctx, bob); catbird.NameOf(err) != conversation.InvalidRequest {
			t.Fatalf("confirmed with another account: got %v", err)
		}
		if len(w.search(secret)) < 5 || !w.hasFile(secret) {
			t.Fatalf("the search finds only %v", w.search(secret))
		}
		events := must(w.phone().OpenEvents(ctx))
		defer events.Close()

		w.check(w.api.As(erin).DeleteAccount(ctx, erin))
		wait, cancel := context.WithTimeout(ctx, harness.DefaultTimeout)
		defer cancel()
		context.AfterFunc(wait, events.Close)
		for err := error(nil); err == nil; {
			_, err = events.Next()
		}
		w.check(wait.Err())
		w.awaitErasure()
		harness.Await(t, "the files to be deleted", func() bool { return !w.hasFile(secret) })
		w.checkErased()

		phone := w.phone()
		if status := must(phone.GetDeviceStatus(ctx, "phone")); status != "removed" {
			t.Errorf("the device is %s", status)
		}
		must(phone.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: []byte("new"), CipherSuite: suite}}, false))
		must(w.api.As(bob).AddMembers(ctx, catbird.AddMembers{ConvoID: direct, DIDs: []string{erin}}))
		must(phone.SendMessage(ctx, catbird.SendMessage{ConvoID: direct, Ciphertext: []byte("back"), Epoch: must(phone.GetEpoch(ctx, direct))}))
	})
}

// checkExport compares the export after populate for several sizes of pages.
func (w *world) checkExport() {
	w.t.Helper()
	want := map[string]int{
		"device": 3, "session": 3, "keyPackage": 4, "block": 1, "invitation": 2, "historyRequest": 1, "file": 3, "backup": 1, "link": 1, "joinRequest": 1, "report": 1,
		"welcome": 3, "membership": 7, "message": 6, "commit": 6, "bookmark": 2, "roster": 2, "mute": 1, "pushSubscription": 1,
	}
	for _, limit := range []int{1, 100} {
		got, texts := map[string]int{}, 0
		for cursor, more := "", true; more; more = cursor != "" {
			page := must(w.api.As(erin).ExportAccount(w.t.Context(), limit, cursor))
			for i := range page.Records {
				r := &page.Records[i]
				if got[r.Kind]++; r.Kind == "message" && string(r.Data) == secret {
					texts++
				}
				if !strings.HasPrefix(r.DID, erin) {
					w.t.Errorf("the export has %+v", r)
				}
			}
			cursor = page.Cursor
		}
		if !maps.Equal(got, want) || texts != 5 {
			w.t.Errorf("in pages of %d: got %v with %d texts, want %v", limit, got, texts, want)
		}
	}
	for _, cursor := range []string{"?", "eyJrIjo5OX0", "eyJhIjoiXHUwMDAwIn0"} {
		if _, err := w.api.As(erin).ExportAccount(w.t.Context(), 0, cursor); catbird.NameOf(err) != conversation.InvalidCursor {
			w.t.Errorf("the cursor %s: got %v", cursor, err)
		}
	}
}

var errCrash = errors.New("crash")

// crashing is the store of a node that fails after it has done a step, and before it saves its progress.
type crashing struct{ persistence.Store }

func (crashing) SaveErasure(context.Context, persistence.Erasure, time.Duration) (bool, error) {
	return false, errCrash
}

func (crashing) FinishErasure(context.Context, persistence.Erasure) error { return errCrash }

// stopping is the store of a node that stops as soon as it has reserved an erasure.
type stopping struct {
	persistence.Store
	stop func()
}

func (s stopping) TakeErasure(ctx context.Context, holder string, lease time.Duration) (*persistence.Erasure, error) {
	defer s.stop()
	return s.Store.TakeErasure(ctx, holder, lease)
}

func TestStoppingNodeLeavesTheErasureToOthers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, harness.SQLite(t), harness.Actors(false))
	w.check(w.node.Server.Stop(t.Context())) // it has an eraser of its own
	w.check(w.store.RequestErasure(t.Context(), erin))
	ctx, stop := context.WithCancel(t.Context())
	if _, err := w.eraser(stopping{w.store, stop}, func(c *erasure.Config) { c.Lease = time.Hour }).Work(ctx, 2); err == nil {
		t.Fatal("the node has not stopped")
	}
	if !must(w.eraser(w.store, nil).Work(t.Context(), 1)) {
		t.Error("the erasure is still reserved")
	}
}

func TestAFailedErasureIsReportedUntilItHasFinished(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t, harness.SQLite(t), harness.Actors(false)), t.Context()
	w.populate()
	w.check(w.store.RequestErasure(ctx, erin))
	failing := w.eraser(crashing{w.store}, func(c *erasure.Config) { c.Lease = time.Hour })
	for attempt := range 2 { // the second one finds the erasure reserved
		if _, err := failing.Step(ctx); !errors.Is(err, errCrash) || !strings.Contains(err.Error(), "erasure failed") {
			t.Fatalf("attempt %d: got %v", attempt, err)
		}
	}
	must(w.db.ExecContext(ctx, `UPDATE catbird_erasures SET due_at = requested_at`))
	must(w.eraser(w.store, nil).Step(ctx))
	if _, err := failing.Step(ctx); err != nil {
		t.Errorf("after another node has finished: got %v", err)
	}
}

func TestErasureResumesAfterEveryStep(t *testing.T) {
	tier.Long(t, "repeats every step")
	t.Parallel()
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		w, ctx := newWorld(t, database, harness.Actors(false)), t.Context()
		w.populate()
		w.check(w.store.RequestErasure(ctx, erin))
		seen := map[string]bool{}
		for job := must(w.store.FindErasure(ctx, erin)); job != nil; job = must(w.store.FindErasure(ctx, erin)) {
			seen[job.Step] = true
			if _, err := w.eraser(crashing{w.store}, nil).Work(ctx, 1); !errors.Is(err, errCrash) {
				t.Fatalf("at %+v: got %v", job, err)
			}
			if _, err := w.phone().AccessToken(ctx); err == nil {
				t.Fatalf("at %+v, the account gets a session", job)
			}
			w.send(left, bob, "meanwhile")
			w.checkIntegrity()
			must(w.eraser(w.store, nil).Work(ctx, 1))
		}
		if len(seen) != 5 {
			t.Errorf("the steps were %v", seen)
		}
		w.checkErased()
	})
}

// The log is longer than a step handles, and the conversations have owners on both nodes.
func TestErasureInACluster(t *testing.T) {
	tier.Long(t, "starts a cluster")
	t.Parallel()
	ctx, url, database := t.Context(), servers.Redis(t), harness.Postgres(servers.Postgres(t))
	w := newWorld(t, database, harness.Actors(false))
	w.populate()
	for i := range 60 {
		w.create(fmt.Sprintf("b0%02d", i), erin, bob)
	}
	must(w.db.ExecContext(ctx, `INSERT INTO messages (id, convo_id, sender_did, epoch, seq, ciphertext, catbird_v)
		SELECT 'long' || n, 'b000', $1, 1, n, $2, 1 FROM generate_series(2, 4500) n`, erin, []byte(secret)))
	must(w.db.ExecContext(ctx, `UPDATE conversations SET catbird_seq = 4500 WHERE id = 'b000'`))

	nodes := harness.StartCluster(t, url, database, "a", "b")
	for i := range 60 {
		must(harness.Client(t, nil, nodes[1].URL).As(bob).GetEpoch(ctx, fmt.Sprintf("b0%02d", i)))
	}
	label := harness.Settings(harness.InCluster("a", url)).Cluster.Label
	counter := must(redis.New(redis.Config{URL: url, Label: label, Logger: harness.Logger(t)}))
	keys := goredis.NewClient(must(goredis.ParseURL(url)))
	defer func() { _, _ = counter.Close(), keys.Close() }()
	must(redis.UsedTokens{Client: counter, Label: label, PerAccount: 10}.Add(ctx, erin, "token", time.Hour))

	operator := nodes[0].Admin(t)
	exported := 0
	for cursor, more := "", true; more; more = cursor != "" {
		page := must(operator.Export(ctx, erin, cursor))
		exported, cursor = exported+len(page.Records), page.Cursor
	}
	if exported < 4500 {
		t.Errorf("the export has %d records", exported)
	}
	must(operator.Erase(ctx, erin))
	w.awaitErasure()
	w.api = harness.Client(t, nil, nodes[1].URL)
	w.checkErased()
	if found := must(keys.Keys(ctx, "*"+erin+"*").Result()); len(found) > 0 {
		t.Errorf("Redis has %v", found)
	}
}

func TestAbandonedConversations(t *testing.T) {
	t.Parallel()
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		w, ctx := newWorld(t, database, harness.Actors(false)), t.Context()
		const gone, predecessor, successor = "deadbeef01", "deadbeef02", "deadbeef03"
		sweep := func(retention time.Duration) {
			w.check(w.eraser(w.store, func(c *erasure.Config) { c.Retention = retention }).Sweep(ctx))
			w.checkIntegrity()
		}
		for _, id := range []string{gone, predecessor, successor} {
			w.create(id, bob, carol)
			w.send(id, bob, "text in "+id)
		}
		w.check(w.api.As(bob).ReplaceConvo(ctx, predecessor, successor))
		w.leave(gone, bob, carol)
		w.leave(successor, bob, carol)
		w.leave(predecessor, bob)
		for _, retention := range []time.Duration{0, time.Hour} {
			if sweep(retention); len(w.search("text in "+gone)) == 0 {
				t.Fatalf("the conversation was deleted within a retention of %v", retention)
			}
		}
		for more := true; more; w.checkIntegrity() {
			more = must(w.store.PurgeConvo(ctx, persistence.Purge{Convo: gone, Limit: 1}))
		}
		sweep(time.Microsecond)
		// Idempotency records expire by themselves. SQLite stores the id twice.
		other := func(id string) []string {
			return slices.DeleteFunc(w.search(id), func(column string) bool {
				return strings.HasPrefix(column, "catbird_requests.") || column == "conversations.group_id"
			})
		}
		if found := other(gone); len(found) > 0 || len(w.search("text in "+predecessor)) == 0 {
			t.Errorf("%v are left, or the conversation with a member is gone", found)
		}
		if found := other(successor); fmt.Sprint(found) !=
			"[catbird_departures.convo_id catbird_member_changes.convo_id conversations.catbird_replaced_by conversations.id]" {
			t.Errorf("of the successor, %v are left", found)
		}
		w.leave(predecessor, carol)
		sweep(time.Microsecond) // releases the successor's id
		if sweep(time.Microsecond); len(other("deadbeef")) > 0 {
			t.Errorf("%v are left", other("deadbeef"))
		}
	})
}

func TestAbandonedConversationKeepsItsIDForItsActor(t *testing.T) {
	t.Parallel()
	w, ctx := newWorld(t, harness.SQLite(t), harness.Actors(true)), t.Context()
	w.create(notes, bob)
	w.leave(notes, bob)
	w.check(w.eraser(w.store, func(c *erasure.Config) { c.Retention = time.Microsecond }).Sweep(ctx))
	_, err := w.api.As(carol).CreateConvo(ctx, catbird.CreateConvo{GroupID: notes, CipherSuite: suite})
	if found := w.search(secret); catbird.NameOf(err) != conversation.ConvoAlreadyExists || len(found) > 0 {
		t.Errorf("creating it again: got %v, and %v have its name", err, found)
	}
}
