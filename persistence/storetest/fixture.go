package storetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"
	"uuid"

	"catbird/conversation"
	"catbird/persistence"
)

// tb is the part of testing.TB that rapid.T also implements.
type tb interface {
	Helper()
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// fixture provides the helpers that tests use on a store. Each test has its own DIDs and
// conversations. A helper that fails stops the test.
type fixture struct {
	Harness
	t   tb
	ctx context.Context
	tag string
}

// testTimeout limits each test.
const testTimeout = time.Minute

func newFixture(t interface {
	tb
	Cleanup(func())
}, h Harness,
) *fixture {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	t.Cleanup(cancel)
	return &fixture{Harness: h, t: t, ctx: ctx, tag: randomHex(5)}
}

func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// with returns a copy of f that reports failures to t.
func (f *fixture) with(t tb) *fixture {
	c := *f
	c.t = t
	return &c
}

// did returns a DID that only this test uses.
func (f *fixture) did(name string) string { return "did:plc:" + f.tag + name }

func newConvoID() string { return randomHex(16) }

func newID() string { return uuid.NewV7().String() }

func now() time.Time { return time.Now().UTC().Truncate(time.Microsecond) }

func envAt(at time.Time) conversation.Env {
	return conversation.Env{Now: at.UTC().Truncate(time.Microsecond), Policy: conversation.DefaultPolicy()}
}

func env() conversation.Env { return envAt(now()) }

// expiredEnv returns an environment whose messages have expired.
func expiredEnv() conversation.Env {
	e := envAt(now().Add(-2 * time.Hour))
	e.Policy.Retention = time.Hour
	return e
}

// ok fails the test if there is an error.
func (f *fixture) ok(err error, what string) {
	f.t.Helper()
	if err != nil {
		f.t.Fatalf("%s: %v", what, err)
	}
}

// failsWith fails the test unless err has the given code.
func (f *fixture) failsWith(err error, code conversation.Code, what string) {
	f.t.Helper()
	if conversation.CodeOf(err) != code {
		f.t.Fatalf("%s: got error %v, want %s", what, err, code)
	}
}

func (f *fixture) errorIs(err, target error, what string) {
	f.t.Helper()
	if !errors.Is(err, target) {
		f.t.Fatalf("%s: got error %v, want %v", what, err, target)
	}
}

func equal[T comparable](f *fixture, got, want T, what string) {
	f.t.Helper()
	if got != want {
		f.t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func (f *fixture) sameBytes(got, want []byte, what string) {
	f.t.Helper()
	if !bytes.Equal(got, want) {
		f.t.Fatalf("%s: got %d bytes %.20x, want %d bytes %.20x", what, len(got), got, len(want), want)
	}
}

func (f *fixture) sameTime(got, want time.Time, what string) {
	f.t.Helper()
	if !got.Equal(want) {
		f.t.Fatalf("%s: got %s, want %s", what, got, want)
	}
}

// createRequest returns the request that creates a conversation. Its response is an arbitrary
// value.
func (f *fixture) createRequest(convo string, c conversation.CreateConvo, e conversation.Env) persistence.CreateRequest {
	f.t.Helper()
	if c.CipherSuite == "" {
		c.CipherSuite = cipherSuite
	}
	r := &conversation.Request{ID: newID(), Convo: convo, Caller: c.Creator, Digest: []byte("digest of " + convo)}
	return f.createRequestFor(r, c, e)
}

func (f *fixture) createRequestFor(r *conversation.Request, c conversation.CreateConvo, e conversation.Env) persistence.CreateRequest {
	f.t.Helper()
	_, wb, err := c.Create(e, r)
	f.ok(err, "build the first batch")
	return persistence.CreateRequest{Request: r, Convo: c, Batch: wb, Response: []byte("response " + r.ID)}
}

const cipherSuite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"

// convo creates a conversation at epoch 0.
func (f *fixture) convo(creator string, initial ...string) string {
	f.t.Helper()
	return f.convoAt(now(), creator, initial...)
}

func (f *fixture) convoAt(at time.Time, creator string, initial ...string) string {
	f.t.Helper()
	id := newConvoID()
	_, repeated, err := f.Store.Create(f.ctx, f.createRequest(id, conversation.CreateConvo{Creator: creator, InitialMembers: initial}, envAt(at)))
	f.ok(err, "create a conversation")
	equal(f, repeated, false, "creating for the first time: repeated")
	return id
}

func (f *fixture) request(convo, caller string, c conversation.Command) *conversation.Request {
	return &conversation.Request{ID: newID(), Convo: convo, Caller: caller, Command: c, Digest: conversation.DigestOf(c)}
}

func (f *fixture) keyedRequest(convo, caller, key string, c conversation.Command) *conversation.Request {
	r := f.request(convo, caller, c)
	r.Key = key
	return r
}

// executeDirect executes a command without a claim.
func (f *fixture) executeDirect(convo, caller string, c conversation.Command) conversation.Result {
	f.t.Helper()
	return f.executeDirectAt(env(), convo, caller, c)
}

func (f *fixture) executeDirectAt(e conversation.Env, convo, caller string, c conversation.Command) conversation.Result {
	f.t.Helper()
	res, err := f.Store.ExecuteDirect(f.ctx, f.request(convo, caller, c), e)
	f.ok(err, "direct "+string(c.Op()))
	return res
}

func (f *fixture) tryExecuteDirect(convo, caller string, c conversation.Command) error {
	_, err := f.Store.ExecuteDirect(f.ctx, f.request(convo, caller, c), env())
	return err
}

// send returns a small message.
func send(epoch int64, text string) conversation.Send {
	return conversation.Send{Epoch: epoch, Ciphertext: []byte(text)}
}

func add(dids ...string) conversation.AddMembers { return conversation.AddMembers{DIDs: dids} }

// session starts a session.
func (f *fixture) session() persistence.Session {
	f.t.Helper()
	id := newID()
	s := persistence.Session{ID: id, Node: "node-" + id, Address: "10.0.0.1:8081", TTL: 5 * time.Second}
	f.ok(f.Store.StartSession(f.ctx, s), "start a session")
	return s
}

// claimedConvo is a conversation that a session has claimed, with its state.
type claimedConvo struct {
	f       *fixture
	convo   string
	session string
	state   conversation.State
	fence   int64
}

// claimOne claims one conversation.
func (f *fixture) claimOne(session, convo string) persistence.ClaimResult {
	f.t.Helper()
	got, err := f.Store.Claim(f.ctx, session, []string{convo})
	f.ok(err, "claim")
	equal(f, len(got), 1, "results of a claim")
	equal(f, got[0].Convo, convo, "claimed conversation")
	return got[0]
}

// claim claims a conversation, which must succeed.
func (f *fixture) claim(session, convo string) *claimedConvo {
	f.t.Helper()
	c := f.claimOne(session, convo)
	equal(f, c.Outcome, persistence.ClaimGranted, "outcome of the claim")
	return &claimedConvo{f: f, convo: convo, session: session, state: c.State, fence: c.Fence}
}

// newClaimed creates a conversation and claims it for a new session.
func (f *fixture) newClaimed(creator string, initial ...string) *claimedConvo {
	f.t.Helper()
	convo := f.convo(creator, initial...)
	return f.claim(f.session().ID, convo)
}

// batch returns a batch with the changes of requests, and the state after it.
func (h *claimedConvo) batch(e conversation.Env, requests ...*conversation.Request) (*conversation.WriteBatch, conversation.State) {
	h.f.t.Helper()
	s := h.state
	wb := conversation.NewWriteBatch(h.convo, s, h.fence)
	for _, r := range requests {
		ch, next, err := conversation.Decide(e, s, r)
		h.f.ok(err, "decide "+string(r.Command.Op()))
		wb.Add(ch, next)
		s = next
	}
	return wb, s
}

// append appends requests as one batch.
func (h *claimedConvo) append(requests ...*conversation.Request) *conversation.WriteBatch {
	h.f.t.Helper()
	return h.appendAt(env(), requests...)
}

func (h *claimedConvo) appendAt(e conversation.Env, requests ...*conversation.Request) *conversation.WriteBatch {
	h.f.t.Helper()
	wb, next := h.batch(e, requests...)
	equal(h.f, h.f.appendOne(wb), persistence.Appended, "outcome of the append")
	h.state = next
	return wb
}

// execute appends one command.
func (h *claimedConvo) execute(caller string, c conversation.Command) conversation.Result {
	h.f.t.Helper()
	return resultOf(h.append(h.f.request(h.convo, caller, c)))
}

// resultOf returns the result of the only change in a batch.
func resultOf(wb *conversation.WriteBatch) conversation.Result {
	return conversation.Result{ID: wb.IDs[0], Epoch: wb.Epoch, Seq: wb.Seq, At: wb.At}
}

func (f *fixture) appendOne(wb *conversation.WriteBatch) persistence.AppendOutcome {
	f.t.Helper()
	got, err := f.Store.Append(f.ctx, []*conversation.WriteBatch{wb})
	f.ok(err, "append")
	equal(f, len(got), 1, "outcomes of an append")
	return got[0]
}

func (f *fixture) messages(q persistence.MessagesQuery) persistence.MessagesPage {
	f.t.Helper()
	if q.Limit == 0 {
		q.Limit = conversation.MaxPage
	}
	p, err := f.Store.Messages(f.ctx, q)
	f.ok(err, "read messages")
	return p
}

// log returns the part of the log that caller may read.
func (f *fixture) log(convo, caller string) persistence.MessagesPage {
	f.t.Helper()
	return f.messages(persistence.MessagesQuery{Convo: convo, Caller: caller, SinceSeq: new(int64(0))})
}

func seqs(messages []persistence.Message) []int64 {
	out := make([]int64, 0, len(messages))
	for _, m := range messages {
		out = append(out, m.Seq)
	}
	return out
}

// seqRange returns the numbers from, ..., to.
func seqRange(from, to int64) []int64 {
	out := []int64{}
	for i := from; i <= to; i++ {
		out = append(out, i)
	}
	return out
}

func (f *fixture) unread(convo, did string) int64 {
	f.t.Helper()
	v, err := f.Store.Convo(f.ctx, convo, did)
	f.ok(err, "read a conversation")
	return v.Unread
}

func (f *fixture) viewOf(convo, did string) persistence.ConvoView {
	f.t.Helper()
	v, err := f.Store.Convo(f.ctx, convo, did)
	f.ok(err, "read the conversation")
	return v
}
