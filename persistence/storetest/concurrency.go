package storetest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var concurrencyTests = []test{
	{name: "ConcurrentExecuteDirect", run: concurrentExecuteDirect},
	{name: "ConcurrentCreatesWithOneKey", run: concurrentCreatesWithOneKey},
	{name: "ConcurrentCreatesWithOneID", run: concurrentCreatesWithOneID},
	{name: "ConcurrentRepeatedRequests", run: concurrentRepeatedRequests},
	{name: "ConcurrentAppends", run: concurrentAppends},
	{name: "ConcurrentBatchesInOppositeOrder", run: concurrentBatchesInOppositeOrder},
	{name: "ConcurrentClaims", run: concurrentClaims},
	{name: "ConcurrentUsesOfKeyPackage", run: concurrentUsesOfKeyPackage},
	{name: "ConcurrentUnread", run: concurrentUnread},
	{name: "ConcurrentReads", run: concurrentReads},
	{name: "ConcurrentDeleteExpired", ownStore: true, run: concurrentDeleteExpired},
}

// errorList collects errors of goroutines, which must not call Fatal themselves.
type errorList struct {
	mu   sync.Mutex
	list []error
}

func (e *errorList) addf(format string, args ...any) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(e.list, fmt.Errorf(format, args...))
}

// concurrently calls do in n goroutines, and fails the test if any call returns an error.
func (f *fixture) concurrently(n int, do func(i int) error) {
	f.t.Helper()
	var all errorList
	var wg sync.WaitGroup
	start := make(chan struct{})
	for i := range n {
		wg.Go(func() {
			<-start
			if err := do(i); err != nil {
				all.addf("goroutine %d: %w", i, err)
			}
		})
	}
	close(start)
	wg.Wait()
	if err := errors.Join(all.list...); err != nil {
		f.t.Fatalf("%v", err)
	}
}

func concurrentExecuteDirect(t *testing.T, f *fixture) {
	const n = 20
	alice := f.did("alice")
	convo := f.convo(alice)
	results := make([]conversation.Result, n)
	f.concurrently(n, func(i int) (err error) {
		r := f.request(convo, alice, add(f.did(fmt.Sprint("m", i))))
		results[i], err = f.Store.ExecuteDirect(f.ctx, r, env())
		return err
	})
	var got []int64
	for _, r := range results {
		equal(f, r.Seq, r.Epoch, "seq of a commit")
		got = append(got, r.Epoch)
	}
	slices.Sort(got)
	if want := seqRange(1, n); !slices.Equal(got, want) {
		t.Fatalf("epochs: got %v, want %v", got, want)
	}
	f.expectEpochs(f.commits(persistence.CommitsQuery{Convo: convo, Caller: alice}), seqRange(1, n), "commits")
	equal(f, len(f.members(convo, alice)), n+1, "members")
	for i, m := range f.log(convo, alice).Messages {
		equal(f, m.Seq, int64(i+1), "seq")
	}
}

func concurrentCreatesWithOneKey(t *testing.T, f *fixture) {
	const n = 8
	alice := f.did("alice")
	id := newConvoID()
	responses, isFirst := make([][]byte, n), make([]bool, n)
	f.concurrently(n, func(i int) error {
		r := &conversation.Request{ID: newID(), Convo: id, Caller: alice, Key: "k", Digest: []byte("d")}
		response, repeated, err := f.Store.Create(f.ctx, f.createRequestFor(r, conversation.CreateConvo{Creator: alice, CipherSuite: cipherSuite}, env()))
		responses[i], isFirst[i] = response, !repeated
		return err
	})
	created := 0
	for i := range n {
		f.sameBytes(responses[i], responses[0], "response")
		if isFirst[i] {
			created++
		}
	}
	equal(f, created, 1, "calls that created the conversation")
	equal(f, len(f.members(id, alice)), 1, "members")
}

func concurrentCreatesWithOneID(t *testing.T, f *fixture) {
	const n = 8
	id := newConvoID()
	created := make([]bool, n)
	f.concurrently(n, func(i int) error {
		_, _, err := f.Store.Create(f.ctx, f.createRequest(id, conversation.CreateConvo{Creator: f.did(fmt.Sprint("m", i))}, env()))
		created[i] = err == nil
		if err != nil && conversation.CodeOf(err) != conversation.ConvoAlreadyExists {
			return err
		}
		return nil
	})
	creator := slices.Index(created, true)
	if creator < 0 || slices.Contains(created[creator+1:], true) {
		t.Fatalf("created: %v, want one", created)
	}
	equal(f, len(f.members(id, f.did(fmt.Sprint("m", creator)))), 1, "members")
}

func concurrentRepeatedRequests(t *testing.T, f *fixture) {
	const n = 8
	alice := f.did("alice")
	convo := f.convo(alice)
	byKey, byID := make([]conversation.Result, n), make([]conversation.Result, n)
	one := f.request(convo, alice, send(0, "by id"))
	one.Retry = true
	f.concurrently(2*n, func(i int) (err error) {
		if i < n {
			byKey[i], err = f.Store.ExecuteDirect(f.ctx, f.keyedRequest(convo, alice, "k", send(0, "by key")), env())
		} else {
			byID[i-n], err = f.Store.ExecuteDirect(f.ctx, one, env())
		}
		return err
	})
	for i := range n {
		equal(f, byKey[i].ID, byKey[0].ID, "id by key")
		equal(f, byKey[i].Seq, byKey[0].Seq, "seq by key")
		equal(f, byID[i].Seq, byID[0].Seq, "seq by id")
	}
	equal(f, len(f.log(convo, alice).Messages), 2, "messages")
}

func concurrentAppends(t *testing.T, f *fixture) {
	const n, rounds = 6, 4
	alice := f.did("alice")
	h := f.newClaimed(alice)
	for range rounds {
		batches, states := make([]*conversation.WriteBatch, n), make([]conversation.State, n)
		for i := range n {
			batches[i], states[i] = h.batch(env(), f.request(h.convo, alice, send(0, "x")), f.request(h.convo, alice, send(0, "y")))
		}
		outcomes := make([]persistence.AppendOutcome, n)
		f.concurrently(n, func(i int) error {
			got, err := f.Store.Append(f.ctx, batches[i:i+1])
			if err == nil {
				outcomes[i] = got[0]
			}
			return err
		})
		winner := slices.Index(outcomes, persistence.Appended)
		if winner < 0 {
			t.Fatalf("outcomes: %v, want one appended", outcomes)
		}
		for i, o := range outcomes {
			if i != winner {
				equal(f, o, persistence.Conflict, "outcome of the others")
			}
		}
		h.state = states[winner]
	}
	p := f.log(h.convo, alice)
	f.expectSeqs(p, seqRange(1, 2*rounds), "the log")
}

// Appends to the same conversations in different orders neither deadlock nor store parts
// of batches.
func concurrentBatchesInOppositeOrder(t *testing.T, f *fixture) {
	const n, convos = 6, 4
	alice := f.did("alice")
	session := f.session().ID
	var claims []*claimedConvo
	for range convos {
		claims = append(claims, f.claim(session, f.convo(alice)))
	}
	batches := make([][]*conversation.WriteBatch, n)
	for i := range n {
		for _, h := range claims {
			wb, _ := h.batch(env(), f.request(h.convo, alice, send(0, "x")))
			batches[i] = append(batches[i], wb)
		}
		if i%2 == 1 {
			slices.Reverse(batches[i])
		}
	}
	var mu sync.Mutex
	won := map[string]int{}
	f.concurrently(n, func(i int) error {
		got, err := f.Store.Append(f.ctx, batches[i])
		mu.Lock()
		defer mu.Unlock()
		for j := range got {
			if got[j] == persistence.Appended {
				won[batches[i][j].Convo]++
			}
		}
		return err
	})
	for _, h := range claims {
		equal(f, won[h.convo], 1, "batches appended to one base")
		equal(f, f.log(h.convo, alice).LastSeq, 1, "last seq")
	}
}

func concurrentClaims(t *testing.T, f *fixture) {
	const n = 6
	convo := f.convo(f.did("alice"))
	var sessions []string
	for range n {
		sessions = append(sessions, f.session().ID)
	}
	got := make([]persistence.ClaimResult, n)
	f.concurrently(n, func(i int) error {
		c, err := f.Store.Claim(f.ctx, sessions[i], []string{convo})
		if err == nil {
			got[i] = c[0]
		}
		return err
	})
	winner := slices.IndexFunc(got, func(c persistence.ClaimResult) bool { return c.Outcome == persistence.ClaimGranted })
	if winner < 0 {
		t.Fatal("no claim was granted")
	}
	for i, c := range got {
		if i != winner {
			equal(f, c.Outcome, persistence.ClaimOwnedElsewhere, "outcome of the others")
			equal(f, c.Owner.Session, sessions[winner], "owner")
			equal(f, c.Owner.Fence, got[winner].Fence, "fence")
		}
	}
}

func concurrentUsesOfKeyPackage(t *testing.T, f *fixture) {
	const n = 6
	bob := f.did("bob")
	k := f.publish(bob, "one")
	var convos, callers []string
	for i := range n {
		callers = append(callers, f.did(fmt.Sprint("m", i)))
		convos = append(convos, f.convo(callers[i]))
	}
	used := make([]bool, n)
	f.concurrently(n, func(i int) error {
		err := f.tryExecuteDirect(convos[i], callers[i], conversation.AddMembers{
			DIDs: []string{bob}, KeyPackages: []conversation.KeyPackageRef{{DID: bob, Hash: k.Hash}},
		})
		used[i] = err == nil
		if err != nil && conversation.CodeOf(err) != conversation.KeyPackageNotFound {
			return err
		}
		return nil
	})
	count := 0
	for i, ok := range used {
		if ok {
			count++
		}
		equal(f, f.epoch(convos[i], callers[i]) == 1, ok, "bob was added")
	}
	equal(f, count, 1, "uses of one key package")
}

// Appends, updates and resets of unread counts run at the same time. At the end, all counts are
// exact.
func concurrentUnread(t *testing.T, f *fixture) {
	const rounds = 25
	members := []string{f.did("alice"), f.did("bob"), f.did("carol")}
	h := f.newClaimed(members[0], members[1:]...)
	var mu sync.Mutex
	read := map[string]int64{}
	f.concurrently(1+2+len(members)-1, func(i int) error {
		switch {
		case i == 0: // the owner appends
			for round := range rounds {
				wb, next := h.batch(env(), f.request(h.convo, members[round%3], send(0, "x")))
				if got, err := f.Store.Append(f.ctx, []*conversation.WriteBatch{wb}); err != nil || got[0] != persistence.Appended {
					return fmt.Errorf("append: outcome %v, error %w", got, err)
				}
				h.state = next
			}
		case i <= 2:
			for range rounds / 2 {
				if err := f.Store.UpdateUnread(f.ctx, []string{h.convo}); err != nil {
					return err
				}
			}
		default: // the last member never reads
			did := members[i-3]
			for range rounds / 2 {
				p, err := f.Store.Messages(f.ctx, persistence.MessagesQuery{Convo: h.convo, Caller: did, Limit: 1})
				if err != nil {
					return err
				}
				if _, err := f.Store.MarkRead(f.ctx, h.convo, did, p.LastSeq); err != nil {
					return err
				}
				mu.Lock()
				read[did] = p.LastSeq
				mu.Unlock()
			}
		}
		return nil
	})
	want := map[string]int64{}
	for _, m := range f.log(h.convo, members[0]).Messages {
		for _, did := range members {
			if m.Sender != did && m.Seq > read[did] {
				want[did]++
			}
		}
	}
	f.expectUnread(h.convo, want, "before the last update")
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, want, "after the last update")
}

// Each read sees one snapshot, even while members join and leave.
func concurrentReads(t *testing.T, f *fixture) {
	const n = 15
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.concurrently(4, func(i int) error {
		if i == 0 {
			for range n {
				for _, c := range []conversation.Command{conversation.Leave{Target: bob}, add(bob)} {
					if err := f.tryExecuteDirect(convo, alice, c); err != nil {
						return err
					}
				}
			}
			return nil
		}
		for range n {
			p, err := f.Store.Messages(f.ctx, persistence.MessagesQuery{Convo: convo, Caller: bob, Limit: 100, SinceSeq: new(int64(0))})
			if err != nil {
				return err
			}
			// Bob leaves at odd seqs and joins at even ones.
			if got := seqs(p.Messages); !slices.Equal(got, seqRange(1, p.LastSeq)) {
				return fmt.Errorf("got seqs %v, want 1 to %d", got, p.LastSeq)
			}
			want := persistence.Period{From: p.LastSeq - p.LastSeq%2, To: p.LastSeq, Open: p.LastSeq%2 == 0}
			if int64(len(p.Periods)) != p.LastSeq/2+1 || p.Periods[len(p.Periods)-1] != want {
				return fmt.Errorf("got periods %v at seq %d", p.Periods, p.LastSeq)
			}
			// Bob is a member at even epochs.
			v, err := f.Store.Convo(f.ctx, convo, alice)
			if err != nil {
				return err
			}
			if out := v.Epoch%2 == 1; out != (len(v.Members) == 1) {
				return fmt.Errorf("epoch %d with %d members", v.Epoch, len(v.Members))
			}
		}
		return nil
	})
}

func concurrentDeleteExpired(t *testing.T, f *fixture) {
	const n = 9
	alice := f.did("alice")
	convo := f.convo(alice)
	for range n {
		f.executeDirectAt(expiredEnv(), convo, alice, send(0, "goes"))
	}
	var mu sync.Mutex
	total := int64(0)
	f.concurrently(4, func(int) error {
		for {
			got, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{Requests: time.Hour}, 2)
			if err != nil {
				return err
			}
			mu.Lock()
			total += got.Messages
			mu.Unlock()
			if !got.Busy && !got.More {
				return nil
			}
		}
	})
	equal(f, total, n, "messages deleted")
}
