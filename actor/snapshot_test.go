package actor

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/test/fakestore"
)

// While an append that changes epoch or members is in progress, reads cannot be
// answered from memory. A message does not affect reads.
func TestMemoryDoesNotAnswerWhileEpochOrMembersChange(t *testing.T) {
	tests := []struct {
		command    conversation.Command
		unreadable bool
		epoch      int64 // after
	}{
		{send(0, "x"), false, 0},
		{commit(), true, 1},
		{add(carol), true, 1},
		{conversation.Leave{Target: bob}, true, 1},
	}
	for _, tt := range tests {
		t.Run(string(tt.command.Op()), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				h.do(newSends(1, 0)[0])
				release := h.holdAppend()
				calls := h.start(request(convo, alice, tt.command))
				if unreadable := h.epoch() == -1; unreadable != tt.unreadable {
					t.Errorf("read from memory failed = %v, want %v", unreadable, tt.unreadable)
				}
				begin := time.Now()
				if err := h.reg.Load(t.Context(), convo); err != nil || time.Since(begin) != 0 {
					t.Errorf("the conversation is in memory, but loading took %v: %v", time.Since(begin), err)
				}
				release()
				h.checkOK(calls)
				if e := h.epoch(); e != tt.epoch {
					t.Errorf("epoch %d, want %d", e, tt.epoch)
				}
			})
		})
	}
}

// In an MLS group, leaving needs no commit and does not change the epoch, but the
// members change.
func TestMemoryDoesNotAnswerWhileOnlyMembersChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		mls := conversation.Commit{Commit: mlsCommit([]byte{0xc0, 0xff, 0xee}, 0)}
		h.do(request(convo, alice, mls))
		release := h.holdAppend()
		calls := h.start(request(convo, bob, conversation.Leave{}))
		if e := h.epoch(); e != -1 {
			t.Errorf("epoch %d while a member leaves, want -1", e)
		}
		release()
		h.checkOK(calls)
		if e, member, ok := h.reg.Epoch(convo, bob); e != 1 || member || !ok {
			t.Errorf("epoch %d, member %v, ok %v", e, member, ok)
		}
	})
}

// mlsCommit returns the header of an MLS commit in a PrivateMessage.
func mlsCommit(group []byte, epoch byte) []byte {
	b := []byte{0, 1, 0, 2, byte(len(group))}
	b = append(b, group...)
	return append(b, 0, 0, 0, 0, 0, 0, 0, epoch, byte(conversation.ContentCommit))
}

// At the instant at which the database has a new epoch or other members, memory
// must not return the old ones.
func TestMemoryIsNeverBehindTheDatabase(t *testing.T) {
	h := newHarness(t, nil)
	h.do(newSends(1, 0)[0])
	h.store.OnCommit(func(id string, s conversation.State) {
		for _, did := range []string{alice, carol} {
			epoch, member, ok := h.reg.Epoch(id, did)
			if ok && (epoch < s.Epoch || member != s.Members.Has(did)) {
				t.Errorf("memory: epoch %d, %s is a member: %v; database: epoch %d, %v", epoch, did, member, s.Epoch, s.Members.Has(did))
			}
		}
	})
	rnd := rand.New(rand.NewPCG(1, 2))
	var mu sync.Mutex
	h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
		mu.Lock()
		defer mu.Unlock()
		if c.Op == fakestore.Append && rnd.IntN(4) == 0 {
			return fakestore.Fault{Kind: []fakestore.FaultKind{fakestore.ReplyLost, fakestore.RequestLost, fakestore.RunsLater}[rnd.IntN(3)]}
		}
		return fakestore.Fault{}
	})
	stop := make(chan struct{})
	var readers, writers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				known := h.store.State(convo) // read before memory, which must be at least as new
				if epoch, _, ok := h.reg.Epoch(convo, alice); ok && epoch < known.Epoch {
					t.Errorf("memory has epoch %d, the database had %d before", epoch, known.Epoch)
				}
			}
		})
	}
	for i := range 4 {
		writers.Go(func() {
			for n := range 50 {
				c := []conversation.Command{commit(), add(carol), conversation.Leave{Target: carol}, send(0, "x")}[(i+n)%4]
				_, _ = h.reg.Execute(t.Context(), request(convo, alice, c)) // some are refused
			}
		})
	}
	writers.Wait()
	close(stop)
	readers.Wait()
}

// State that was loaded under a session that is no longer trusted is not used.
func TestMemoryDoesNotAnswerUnderAnUntrustedSession(t *testing.T) {
	h := newHarness(t, nil)
	h.do(request(convo, alice, commit()))
	if e := h.epoch(); e != 1 {
		t.Errorf("epoch %d, want 1", e)
	}
	h.sessions.current.Load().untrusted.Store(true)
	if e := h.epoch(); e != -1 {
		t.Errorf("epoch %d from an untrusted session, want -1", e)
	}
	if page, _ := h.reg.List(1, ""); len(page) != 1 || page[0].Trusted {
		t.Errorf("listed as %+v under an untrusted session", page)
	}
	h.sessions.current.Load().untrusted.Store(false) // renewed late, before another node ended it
	if e := h.epoch(); e != 1 {
		t.Errorf("epoch %d, want 1", e)
	}
}

func TestEpochReportsMembership(t *testing.T) {
	h := newHarness(t, nil)
	if _, _, ok := h.reg.Epoch(convo, alice); ok {
		t.Error("answered without being loaded")
	}
	if err := h.reg.Load(t.Context(), convo); err != nil {
		t.Fatal(err)
	}
	if _, member, ok := h.reg.Epoch(convo, alice); !member || !ok {
		t.Errorf("alice: member %v, ok %v", member, ok)
	}
	if _, member, ok := h.reg.Epoch(convo, carol); member || !ok {
		t.Errorf("carol: member %v, ok %v", member, ok)
	}
}

func TestEpochDoesNotAllocate(t *testing.T) {
	h := newHarness(t, nil)
	h.do(newSends(1, 0)[0])
	if n := testing.AllocsPerRun(1000, func() { h.reg.Epoch(convo, alice) }); n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

// An actor's state becomes invalid at the instant at which the actor stops: the next
// actor may start immediately, and readers may still hold the old one.
func TestStoppedActorHasNoState(t *testing.T) {
	tests := map[string]func(a *actor) bool{
		"released":      func(a *actor) bool { done, _ := a.release(); return done },
		"released idle": func(a *actor) bool { return a.releaseIfIdle() },
		"ended":         func(a *actor) bool { a.stop(); return true },
		"after its last batch": func(a *actor) bool {
			a.running = true
			done, _ := a.release()
			if done || a.snap.Load().invalid {
				t.Error("the state was dropped during a batch")
			}
			_, end := a.next(1, 1)
			return end
		},
	}
	for name, end := range tests {
		t.Run(name, func(t *testing.T) {
			a := newActor(convo, time.Now())
			a.snap.Store(&snapshot{fence: 7, session: &fakeSession{id: "s"}})
			if !end(a) {
				t.Fatal("not stopped")
			}
			if s := a.snap.Load(); s == nil || !s.pending || !s.invalid || s.fence != 7 || s.session.ID() != "s" {
				t.Errorf("snapshot %+v is left, want only the claim", s)
			}
		})
	}
}
