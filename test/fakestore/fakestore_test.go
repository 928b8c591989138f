package fakestore_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/sqlite"
	"catbird/test/fakestore"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

// store contains the methods that both stores implement.
type store interface {
	persistence.Sessions
	persistence.Claims
	persistence.Writes
	Epoch(ctx context.Context, convo, caller string) (int64, error)
}

// The fake store and the SQLite store return the same results for the same random operations.
func TestBehavesLikeSQLite(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			db, err := sqlite.Open(t.Context(), sqlite.Config{Dir: sqlitetest.Dir(t)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := db.Close(); err != nil {
					t.Error(err)
				}
			})
			if err := db.Prepare(t.Context()); err != nil {
				t.Fatal(err)
			}
			w := &comparison{t: t, fake: fakestore.New(), db: db, rnd: rand.New(rand.NewPCG(seed, 0))}
			w.create()
			for range 400 {
				w.step()
			}
			w.compareUnread()
		})
	}
}

var accounts = []string{"did:plc:alice", "did:plc:bob", "did:plc:carol", "did:plc:dave"}

const convos = 3

func convoID(n int) string { return fmt.Sprintf("%02x", n) }

// comparison holds the two stores and the results so far.
type comparison struct {
	t    *testing.T
	fake *fakestore.Store
	db   *sqlite.Store
	rnd  *rand.Rand

	sessions []string
	claims   [convos][]persistence.ClaimResult // granted, newest last
	peeks    [convos]*persistence.Peek         // the newest
	requests []*conversation.Request
	packages int
	n        int
}

func (w *comparison) id() string {
	w.n++
	return fmt.Sprintf("id-%d", w.n)
}

// onBoth runs an operation on both stores and compares the results.
func onBoth[T any](w *comparison, what string, do func(s store) (T, error)) T {
	w.t.Helper()
	m, fakeErr := do(w.fake)
	r, dbErr := do(w.db)
	if !reflect.DeepEqual(m, r) {
		w.t.Fatalf("%s: the fake store returned %+v, SQLite returned %+v", what, m, r)
	}
	if errorKind(fakeErr) != errorKind(dbErr) {
		w.t.Fatalf("%s: the fake store returned error %v, SQLite returned %v", what, fakeErr, dbErr)
	}
	return m
}

func errorKind(err error) string {
	var held *persistence.OwnedElsewhereError
	switch {
	case err == nil:
		return ""
	case errors.As(err, &held):
		return fmt.Sprint("owned ", held.Owner)
	case errors.Is(err, persistence.ErrSessionExpired):
		return "expired"
	case conversation.CodeOf(err) != "":
		return string(conversation.CodeOf(err))
	default:
		return "fault " + err.Error()
	}
}

func noResult(err error) (struct{}, error) { return struct{}{}, err }

func (w *comparison) create() {
	for _, did := range accounts { // in SQLite, a device that registered later would raise the revisions
		w.publish(did)
	}
	for i := range convos {
		creation := conversation.CreateConvo{Creator: accounts[0], InitialMembers: accounts[1:2], CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"}
		r := &conversation.Request{ID: w.id(), Convo: convoID(i), Caller: accounts[0], Digest: []byte("d")}
		_, wb, err := creation.Create(w.env(), r)
		if err != nil {
			w.t.Fatal(err)
		}
		for range 2 { // the second request is a retry
			onBoth(w, "create", func(s store) (string, error) {
				response, repeated, err := s.Create(w.t.Context(), persistence.CreateRequest{Request: r, Convo: creation, Batch: wb, Response: []byte("response")})
				if !repeated { // the fake store returns no other response
					return "stored", err
				}
				return string(response), err
			})
		}
	}
}

func (w *comparison) env() conversation.Env {
	return conversation.Env{Now: time.Unix(int64(w.n), 0).UTC(), Policy: conversation.DefaultPolicy()}
}

func (w *comparison) step() {
	ctx := w.t.Context()
	i := w.rnd.IntN(convos)
	id, who := convoID(i), accounts[w.rnd.IntN(len(accounts))]
	switch w.rnd.IntN(19) {
	case 0:
		s := persistence.Session{ID: w.id(), Node: "n", Address: "a", TTL: time.Second}
		w.sessions = append(w.sessions, s.ID)
		onBoth(w, "start session", func(st store) (struct{}, error) { return noResult(st.StartSession(ctx, s)) })
	case 1:
		if session := w.session(); w.rnd.IntN(3) > 0 {
			onBoth(w, "renew", func(s store) (struct{}, error) { return noResult(s.RenewSession(ctx, session)) })
		} else if w.rnd.IntN(2) == 0 {
			onBoth(w, "end", func(s store) (struct{}, error) { return noResult(s.EndSession(ctx, session)) })
		} else {
			seen := int64(w.rnd.IntN(2))
			onBoth(w, "end stalled", func(s store) (bool, error) { return s.EndStalledSession(ctx, session, seen) })
		}
		onBoth(w, "live sessions", func(s store) ([]persistence.Session, error) { return s.LiveSessions(ctx) })
	case 2, 3, 4:
		w.claim(i, w.session())
	case 5:
		session := w.session()
		if got := w.claims[i]; len(got) > 0 {
			claims := []persistence.Claim{{Convo: id, Fence: got[w.rnd.IntN(len(got))].Fence}, {Convo: "none", Fence: 1}}
			onBoth(w, "release", func(s store) (struct{}, error) { return noResult(s.Release(ctx, session, claims)) })
		}
	case 6, 7, 8, 9:
		w.append(i)
	case 10, 11:
		r := w.request(id, who)
		onBoth(w, "direct "+string(r.Command.Op()), func(s store) (conversation.Result, error) { return s.ExecuteDirect(ctx, r, w.env()) })
	case 12:
		if len(w.requests) > 0 {
			r := w.requests[w.rnd.IntN(len(w.requests))]
			got := onBoth(w, "lookup", func(s store) ([]conversation.PriorResult, error) {
				found, err := s.Lookup(ctx, []string{r.Convo, id}, []persistence.RequestKey{persistence.RequestKeyOf(r), {ID: "none", Caller: who, Endpoint: conversation.OpSend, Key: "k1"}})
				return dereference(found), err
			})
			if len(got) != 2 {
				w.t.Fatalf("got %d results, want 2", len(got))
			}
		}
	case 13:
		onBoth(w, "epoch", func(s store) (int64, error) { return s.Epoch(ctx, id, who) })
		onBoth(w, "epoch of nothing", func(s store) (int64, error) { return s.Epoch(ctx, "none", who) })
	case 14:
		if w.rnd.IntN(2) == 0 {
			onBoth(w, "update unread", func(s store) (struct{}, error) { return noResult(s.UpdateUnread(ctx, []string{id, "none"})) })
		} else {
			seq := int64(w.rnd.IntN(20))
			onBoth(w, "reset", func(s store) (int64, error) { return s.MarkRead(ctx, id, who, seq) })
		}
		w.compareUnread()
	case 15:
		w.peeks[i] = onBoth(w, "peek", func(s store) ([]*persistence.Peek, error) { return s.Peek(ctx, []string{id, "none"}) })[0]
	case 16, 17:
		if p := w.peeks[i]; p != nil {
			wb := conversation.NewWriteBatch(id, p.State, p.Fence)
			wb.Claim, wb.BaseRev = w.session(), p.Rev
			if state, ok := w.fillAndAppend(wb, p.State); ok {
				w.claims[i] = append(w.claims[i], persistence.ClaimResult{State: state, Fence: p.Fence + 1})
			}
		}
	case 18:
		session := w.session()
		onBoth(w, "request release", func(s store) (struct{}, error) { return noResult(s.RequestRelease(ctx, session, id)) })
		if w.rnd.IntN(2) == 0 {
			onBoth(w, "release requests", func(s store) ([]string, error) { return s.ReleaseRequests(ctx, session) })
		}
	}
}

// session returns one of the sessions, or an unknown one.
func (w *comparison) session() string {
	if len(w.sessions) == 0 || w.rnd.IntN(10) == 0 {
		return "none"
	}
	return w.sessions[max(0, len(w.sessions)-1-w.rnd.IntN(3))]
}

func (w *comparison) claim(i int, session string) {
	got := onBoth(w, "claim", func(s store) ([]persistence.ClaimResult, error) {
		return s.Claim(w.t.Context(), session, []string{convoID(i), "none"})
	})
	if len(got) > 0 && got[0].Outcome == persistence.ClaimGranted {
		w.claims[i] = append(w.claims[i], got[0])
	}
}

// append appends a batch based on a claim, usually the newest.
func (w *comparison) append(i int) {
	got := w.claims[i]
	if len(got) == 0 {
		return
	}
	c := &got[len(got)-1]
	if w.rnd.IntN(10) == 0 {
		c = &got[w.rnd.IntN(len(got))]
	}
	if state, ok := w.fillAndAppend(conversation.NewWriteBatch(convoID(i), c.State, c.Fence), c.State); ok {
		c.State = state
	}
}

// fillAndAppend adds random changes to an empty batch, and appends it. It returns the state after the batch, and
// whether the batch was stored.
func (w *comparison) fillAndAppend(wb *conversation.WriteBatch, state conversation.State) (conversation.State, bool) {
	for range 1 + w.rnd.IntN(3) {
		r := w.request(wb.Convo, accounts[w.rnd.IntN(len(accounts))])
		ch, next, err := conversation.Decide(w.env(), state, r)
		if err != nil || len(ch.KeyPackages) > 0 && !wb.Empty() || len(wb.IDs) > 0 && wb.IDs[0] == r.ID {
			continue
		}
		wb.Add(ch, next)
		state = next
		if len(ch.KeyPackages) > 0 {
			break
		}
	}
	if wb.Empty() || hasDuplicates(wb) {
		return state, false
	}
	out := onBoth(w, fmt.Sprintf("append %+v", wb), func(s store) ([]persistence.AppendOutcome, error) {
		return s.Append(w.t.Context(), []*conversation.WriteBatch{wb})
	})
	return state, out[0] == persistence.Appended
}

// hasDuplicates reports whether a batch contains an ID or a key twice, which actors prevent.
func hasDuplicates(wb *conversation.WriteBatch) bool {
	seen := map[string]bool{}
	for _, id := range wb.IDs {
		if seen[id] {
			return true
		}
		seen[id] = true
	}
	for _, r := range wb.Records {
		k := r.Caller + string(r.Endpoint) + r.Key
		if r.Key != "" && seen[k] {
			return true
		}
		seen[k] = true
	}
	return false
}

// request returns a new request, or sometimes an earlier one.
func (w *comparison) request(convo, caller string) *conversation.Request {
	if len(w.requests) > 0 && w.rnd.IntN(10) == 0 {
		r := *w.requests[w.rnd.IntN(len(w.requests))]
		if r.Convo == convo {
			return &r
		}
	}
	epoch := w.fake.State(convo).Epoch
	who := accounts[w.rnd.IntN(len(accounts))]
	var c conversation.Command
	switch w.rnd.IntN(6) {
	case 0:
		c = conversation.AddMembers{DIDs: []string{who}, KeyPackages: w.keyPackage(who)}
	case 1:
		c = conversation.Leave{Target: who}
	case 2:
		c = conversation.Commit{Commit: []byte("c")}
	default:
		c = conversation.Send{Epoch: epoch, Ciphertext: []byte("x")}
	}
	r := &conversation.Request{ID: w.id(), Convo: convo, Caller: caller, Command: c, Digest: conversation.DigestOf(c)}
	if w.rnd.IntN(4) == 0 {
		r.Key = fmt.Sprint("k", w.rnd.IntN(4))
	}
	w.requests = append(w.requests, r)
	return r
}

// keyPackage returns nil, or a reference to either an unknown or a newly published key package.
func (w *comparison) keyPackage(did string) []conversation.KeyPackageRef {
	switch w.rnd.IntN(3) {
	case 0:
		return nil
	case 1:
		return []conversation.KeyPackageRef{{DID: did, Hash: make([]byte, 32)}}
	}
	return w.publish(did)
}

// publish adds a key package to both stores.
func (w *comparison) publish(did string) []conversation.KeyPackageRef {
	w.packages++
	data := fmt.Appendf(nil, "key package %d", w.packages)
	hash := sha256.Sum256(data)
	k := persistence.KeyPackage{
		DID: did, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519", Data: data, Hash: hash[:], Expires: time.Now().Add(time.Hour),
	}
	r := &conversation.Request{ID: w.id(), Caller: did}
	if _, err := w.db.PublishKeyPackages(w.t.Context(), persistence.KeyPackageUpload{Request: r, Packages: []persistence.KeyPackage{k}, Limit: 1000}); err != nil {
		w.t.Fatal(err)
	}
	w.fake.AddKeyPackage(did, hash[:])
	return []conversation.KeyPackageRef{{DID: did, Hash: hash[:]}}
}

// compareUnread compares the unread counts after an update.
func (w *comparison) compareUnread() {
	for i := range convos {
		onBoth(w, "update unread", func(s store) (struct{}, error) { return noResult(s.UpdateUnread(w.t.Context(), []string{convoID(i)})) })
		for _, did := range w.fake.State(convoID(i)).Members.List() {
			v, err := w.db.Convo(w.t.Context(), convoID(i), did)
			if err != nil {
				w.t.Fatal(err)
			}
			if got := w.fake.Unread(convoID(i), did); got != v.Unread {
				w.t.Fatalf("%s in %s: the fake store has %d unread, SQLite has %d", did, convoID(i), got, v.Unread)
			}
		}
		if err := w.fake.Check(convoID(i)); err != nil {
			w.t.Fatal(err)
		}
	}
}

func dereference(found []*conversation.PriorResult) []conversation.PriorResult {
	out := make([]conversation.PriorResult, len(found))
	for i, e := range found {
		if e != nil {
			out[i] = *e
		}
	}
	return out
}

// Each kind of fault has the documented effect on a statement and returns the documented error.
func TestFaults(t *testing.T) {
	tests := []struct {
		name    string
		fault   fakestore.Fault
		err     error // returned by a write
		ran     bool  // whether the statement has run when the call returns
		runs    bool  // whether it runs eventually
		took    time.Duration
		panics  bool
		readErr error
	}{
		{"none", fakestore.Fault{}, nil, true, true, 0, false, nil},
		{"late", fakestore.Fault{Before: time.Second, After: time.Second}, nil, true, true, 2 * time.Second, false, nil},
		{"reply lost", fakestore.Fault{Kind: fakestore.ReplyLost}, persistence.ErrOutcomeUnknown, true, true, 0, false, persistence.ErrUnavailable},
		{"request lost", fakestore.Fault{Kind: fakestore.RequestLost}, persistence.ErrOutcomeUnknown, false, false, 0, false, persistence.ErrUnavailable},
		{"runs later", fakestore.Fault{Kind: fakestore.RunsLater, Before: time.Second}, persistence.ErrOutcomeUnknown, false, true, 0, false, persistence.ErrUnavailable},
		{"refused", fakestore.Fault{Kind: fakestore.Refused}, persistence.ErrUnavailable, false, false, 0, false, persistence.ErrUnavailable},
		{"caller gives up", fakestore.Fault{Before: time.Minute}, persistence.ErrOutcomeUnknown, false, true, 10 * time.Second, false, persistence.ErrUnavailable},
		{"caller gives up on the reply", fakestore.Fault{After: time.Minute}, persistence.ErrOutcomeUnknown, true, true, 10 * time.Second, false, persistence.ErrUnavailable},
		{"panics before", fakestore.Fault{Kind: fakestore.PanicsBefore}, nil, false, false, 0, true, nil},
		{"panics after", fakestore.Fault{Kind: fakestore.PanicsAfter}, nil, true, true, 0, true, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := fakestore.New()
				s.Seed("01", accounts[0])
				commits := 0
				s.OnCommit(func(id string, st conversation.State) {
					if id != "01" || st.Epoch != 1 {
						t.Errorf("OnCommit: got %s, %+v; want 01 at epoch 1", id, st)
					}
					commits++
				})
				s.SetFaults(func(fakestore.Call) fakestore.Fault { return tt.fault })
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				begin := time.Now()
				err := catchPanic(func() error {
					c := conversation.Commit{Commit: []byte("c")}
					r := &conversation.Request{ID: "x", Convo: "01", Caller: accounts[0], Command: c}
					_, err := s.ExecuteDirect(ctx, r, conversation.Env{Policy: conversation.DefaultPolicy()})
					return err
				})
				if panicked := errors.Is(err, errPanic); panicked != tt.panics || !panicked && !errors.Is(err, tt.err) {
					t.Errorf("got error %v; want error %v, panic %v", err, tt.err, tt.panics)
				}
				if took := time.Since(begin); took != tt.took {
					t.Errorf("took %v, want %v", took, tt.took)
				}
				synctest.Wait()
				if ran := s.State("01").Epoch == 1; ran != tt.ran {
					t.Errorf("ran %v, want %v", ran, tt.ran)
				}
				s.Wait()
				if runs := s.State("01").Epoch == 1 && commits == 1; runs != tt.runs {
					t.Errorf("ran eventually = %v (OnCommit was called %d times), want %v", runs, commits, tt.runs)
				}
				if tt.panics {
					return
				}
				read, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				if _, err := s.Epoch(read, "01", accounts[0]); !errors.Is(err, tt.readErr) || errors.Is(err, persistence.ErrOutcomeUnknown) {
					t.Errorf("read: got error %v, want %v", err, tt.readErr)
				}
				s.Wait()
			})
		})
	}
}

var errPanic = errors.New("panicked")

func catchPanic(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errPanic
		}
	}()
	return f()
}
