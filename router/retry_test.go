package router

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sync"
	"testing"
	"time"
	"uuid"

	"catbird/conversation"
	"catbird/internal/workload/transcripts"
	"catbird/persistence"
)

func TestIdempotency(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ first, other obj }{
		"createConvo":       {obj{"groupId": "ff", "cipherSuite": suite, "idempotencyKey": "k"}, obj{"cipherSuite": "MLS_128_DHKEMP256_AES128GCM_SHA256_P256"}},
		"addMembers":        {obj{"convoId": group, "didList": []string{carol}, "idempotencyKey": "k"}, obj{"didList": []string{dave}}},
		"leaveConvo":        {obj{"convoId": group, "targetDid": bob, "idempotencyKey": "k"}, obj{"targetDid": carol}},
		"commit":            {obj{"convoId": group, "commit": base64Of("c"), "expectedEpoch": 0, "idempotencyKey": "k"}, obj{"commit": base64Of("d")}},
		"sendMessage":       {obj{"convoId": group, "epoch": 0, "ciphertext": base64Of("m"), "idempotencyKey": "k"}, obj{"ciphertext": base64Of("n")}},
		"sendMessage msgId": {obj{"convoId": group, "epoch": 0, "ciphertext": base64Of("m"), "msgId": "k"}, obj{"ciphertext": base64Of("n")}},
		"publishKeyPackage": {obj{"keyPackage": base64Of("p"), "cipherSuite": suite, "idempotencyKey": "k"}, obj{"keyPackage": base64Of("q")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEnv(t, nil)
			e.createConvo(bob)
			endpoint := name
			if name == "sendMessage msgId" {
				endpoint = "sendMessage"
			}
			first := e.post(alice, endpoint, tt.first).want(t, "")
			e.post(alice, "commit", obj{"convoId": group, "commit": base64Of("meanwhile")}).want(t, "")
			if again := e.post(alice, endpoint, tt.first).want(t, ""); string(again.raw) != string(first.raw) {
				t.Errorf("the retry got %s, want %s", again.raw, first.raw)
			}
			for k, v := range tt.other {
				tt.first[k] = v
			}
			e.post(alice, endpoint, tt.first).want(t, conversation.IdempotencyConflict)
		})
	}
}

// Idempotency keys are separate for each caller, endpoint and conversation. The base64
// variant of a request does not matter.
func TestScopeOfIdempotencyKeys(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob)
	const raw = "\xfb\xff\xbe\x01"
	send := func(did string, ciphertext any) response {
		t.Helper()
		return e.post(did, "sendMessage", obj{"convoId": group, "epoch": 0, "ciphertext": ciphertext, "idempotencyKey": "k"}).want(t, "")
	}
	first := send(alice, bytesObject(raw))
	if again := send(alice, base64.RawURLEncoding.EncodeToString([]byte(raw))); string(again.raw) != string(first.raw) {
		t.Errorf("another base64 variant got %s, want %s", again.raw, first.raw)
	}
	if other := send(bob, bytesObject("else")); other.num("seq") != 2 {
		t.Errorf("the same key of another caller got %s", other.raw)
	}
	if a := e.post(alice, "commit", obj{"convoId": group, "commit": base64Of("c"), "idempotencyKey": "k"}).want(t, ""); a.num("newEpoch") != 1 {
		t.Errorf("the same key at another endpoint got %s", a.raw)
	}
}

func TestConcurrentRetries(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob)
	responses := make([]response, 8)
	var wg sync.WaitGroup
	for i := range responses {
		wg.Go(func() {
			responses[i] = e.post(alice, "sendMessage", obj{"convoId": group, "epoch": 0, "ciphertext": base64Of("m"), "msgId": "k"})
		})
	}
	wg.Wait()
	for _, a := range responses {
		if a.want(t, ""); string(a.raw) != string(responses[0].raw) {
			t.Errorf("got %s and %s", a.raw, responses[0].raw)
		}
	}
	if a := e.get(bob, "getMessages", "convoId", group).want(t, ""); a.num("lastSeq") != 1 {
		t.Errorf("stored more than once: %s", a.raw)
	}
}

func TestChangesHaveIDKeyAndDigest(t *testing.T) {
	t.Parallel()
	var got []*conversation.Request
	e := newEnv(t, func(c *Config) {
		c.Dispatcher = fakeDispatcher{execute: func(_ context.Context, r *conversation.Request) (conversation.Result, error) {
			got = append(got, r)
			return conversation.Result{ID: r.ID}, nil
		}}
	})
	body := obj{"convoId": "ABCD", "epoch": 3, "ciphertext": base64Of("m"), "msgId": "id"}
	e.post(alice, "sendMessage", body).want(t, "")
	body["idempotencyKey"] = "key"
	e.post(alice, "sendMessage", body).want(t, "")
	e.post(alice, "commit", obj{"convoId": "not-hex_", "commit": base64Of("m")}).want(t, "")

	e.post(alice, "commit", obj{"convoId": "abcd", "commit": base64Of("m"), "idempotencyKey": "key"}).want(t, "")

	for i, want := range []struct {
		convo, key string
		digest     []byte
		version    byte // 8: derived from the key
	}{
		{"abcd", "id", nil, 8},
		{"abcd", "key", nil, 8},
		{"not-hex_", "", nil, 7},
		{"abcd", "key", conversation.DigestOf(conversation.Commit{Commit: []byte("m")}), 7},
	} {
		r := got[i]
		if r.Convo != want.convo || r.Key != want.key || string(r.Digest) != string(want.digest) || r.Caller != alice || r.Retry {
			t.Errorf("request %d: %+v", i, r)
		}
		if id, err := uuid.Parse(r.ID); err != nil || id[6]>>4 != want.version {
			t.Errorf("request %d has id %q", i, r.ID)
		}
	}
	if got[0].ID == got[1].ID {
		t.Error("two requests have the same id")
	}
}

func TestEpochMismatchIncludesMissedCommits(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob)
	for i := range 3 {
		e.post(alice, "commit", obj{"convoId": group, "commit": base64Of(fmt.Sprint("commit ", i+1))}).want(t, "")
		e.send(alice, int64(i+1), "between").want(t, "")
	}
	for name, a := range map[string]response{
		"sendMessage": e.send(bob, 1, "x"),
		"commit":      e.post(bob, "commit", obj{"convoId": group, "commit": base64Of("x"), "expectedEpoch": 1}),
		"addMembers":  e.post(bob, "addMembers", obj{"convoId": group, "didList": []string{carol}, "expectedEpoch": 1}),
		"leaveConvo":  e.post(bob, "leaveConvo", obj{"convoId": group, "expectedEpoch": 1}),
	} {
		a.want(t, conversation.EpochMismatch)
		want := e.get(bob, "getCommits", "convoId", group, "fromEpoch", "2").want(t, "")
		if a.num("currentEpoch") != 3 || fmt.Sprint(a.body["commits"]) != fmt.Sprint(want.body["commits"]) || len(a.list("commits")) != 2 {
			t.Errorf("%s: got %s", name, a.raw)
		}
		if _, present := a.body["more"]; present {
			t.Errorf("%s: has more", name)
		}
	}
	for _, ahead := range []int64{4, math.MaxInt64} {
		a := e.send(bob, ahead, "x").want(t, conversation.EpochMismatch)
		if commits, ok := a.body["commits"].([]any); a.num("currentEpoch") != 3 || !ok || len(commits) != 0 {
			t.Errorf("a client at epoch %d got %s", ahead, a.raw)
		}
	}
}

// interruptedDispatcher calls afterError, once, before it returns an error.
type interruptedDispatcher struct {
	Dispatcher
	afterError func()
}

func (o *interruptedDispatcher) Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
	res, err := o.Dispatcher.Execute(ctx, r)
	if f := o.afterError; err != nil && f != nil {
		o.afterError = nil
		f()
	}
	return res, err
}

// Commits stored after the mismatch was detected are not part of the response: by then the
// caller may no longer be a member.
func TestEpochMismatchIsConsistent(t *testing.T) {
	t.Parallel()
	var o interruptedDispatcher
	e := newEnv(t, func(c *Config) { o.Dispatcher = c.Dispatcher; c.Dispatcher = &o })
	e.createConvo(bob)
	e.post(alice, "commit", obj{"convoId": group, "commit": base64Of("one")}).want(t, "")
	o.afterError = func() { e.post(bob, "leaveConvo", obj{"convoId": group, "commit": base64Of("two")}).want(t, "") }
	a := e.send(bob, 0, "x").want(t, conversation.EpochMismatch)
	if a.num("currentEpoch") != 1 || len(a.list("commits")) != 1 || a.body["more"] != nil {
		t.Errorf("got %s, want epoch 1 and one commit", a.raw)
	}
	e.send(bob, 0, "x").want(t, conversation.NotMember)
}

func TestEpochMismatchOfMLSCommits(t *testing.T) {
	t.Parallel()
	r := transcripts.Small()
	e := newEnv(t, anyMemberRemoves)
	r.Steps = r.Steps[:5] // up to epoch 2
	for _, p := range r.Accounts {
		for _, k := range p.KeyPackages {
			e.post(p.DID, "publishKeyPackage", obj{"keyPackage": k.Data, "cipherSuite": r.CipherSuite}).want(t, "")
		}
	}
	replay(t, e, r)
	stale := r.Steps[1] // created at epoch 0
	a := e.post(stale.By, "commit", obj{"convoId": r.GroupID, "commit": stale.Commit}).want(t, conversation.EpochMismatch)
	if a.num("currentEpoch") != 2 || len(a.list("commits")) != 2 || fromBytesObject(t, a.list("commits")[1]["commitData"]) != string(r.Steps[4].Commit) {
		t.Errorf("got %.300s", a.raw)
	}
	// A commit that contradicts expectedEpoch is invalid, which is checked first.
	e.post(stale.By, "commit", obj{"convoId": r.GroupID, "commit": stale.Commit, "expectedEpoch": 2}).want(t, conversation.InvalidCommit)
	e.post(stale.By, "commit", obj{"convoId": r.GroupID, "commit": base64Of("opaque")}).want(t, conversation.InvalidCommit)
	e.post(stale.By, "sendMessage", obj{"convoId": r.GroupID, "epoch": 2, "ciphertext": stale.Commit}).want(t, conversation.InvalidCommit)
	// A member may leave without a commit; the epoch stays.
	if a := e.post(dave, "leaveConvo", obj{"convoId": r.GroupID}).want(t, ""); a.num("newEpoch") != 2 {
		t.Errorf("leaving without a commit: %s", a.raw)
	}
}

func TestEpochMismatchLimitsCommits(t *testing.T) {
	t.Parallel()
	behind := &conversation.Error{Code: conversation.EpochMismatch, Message: "x", Expected: 1, Current: 9}
	commit := func(size int) persistence.Message {
		return persistence.Message{Kind: conversation.KindCommit, Epoch: 2, Ciphertext: make([]byte, size), CreatedAt: time.Now()}
	}
	for name, tt := range map[string]struct {
		page    persistence.CommitsPage
		err     error
		commits int
		more    bool
	}{
		"some of many":       {persistence.CommitsPage{Commits: []persistence.Message{commit(9), commit(9)}, More: true}, nil, 2, true},
		"the first too long": {persistence.CommitsPage{Commits: []persistence.Message{commit(conversation.MaxMissedBytes + 1)}}, nil, 0, true},
		"all":                {persistence.CommitsPage{Commits: []persistence.Message{commit(9)}}, nil, 1, false},
		"cannot be read":     {persistence.CommitsPage{}, errors.New("x"), 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got persistence.CommitsQuery
			e := newEnv(t, func(c *Config) {
				c.Dispatcher = failingDispatcher(behind)
				c.Store = fakeStore{Store: c.Store, commits: func(q persistence.CommitsQuery) (persistence.CommitsPage, error) {
					got = q
					return tt.page, tt.err
				}}
			})
			a := e.send(alice, 1, "x").want(t, conversation.EpochMismatch)
			more, _ := a.body["more"].(bool)
			if len(a.list("commits")) != tt.commits || more != tt.more || a.num("currentEpoch") != behind.Current {
				t.Errorf("got %.300s", a.raw)
			}
			want := persistence.CommitsQuery{Convo: group, Caller: alice, From: 2, To: &behind.Current, Limit: 100, MaxBytes: 4 << 20}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("query %+v, want %+v", got, want)
			}
		})
	}
}

// If the outcome of a change is unknown, the response says so. Queries can simply be
// retried.
func TestUnknownOutcomes(t *testing.T) {
	t.Parallel()
	lost := fmt.Errorf("commit: %w", persistence.ErrOutcomeUnknown)
	down := fmt.Errorf("connect: %w", persistence.ErrUnavailable)
	for _, tt := range []struct {
		err           error
		change, query conversation.Code
	}{
		{lost, conversation.OutcomeUnknown, conversation.Unavailable},
		{down, conversation.Unavailable, conversation.Unavailable},
		{context.DeadlineExceeded, conversation.OutcomeUnknown, conversation.Unavailable},
	} {
		e := newEnv(t, func(c *Config) {
			fail := func() error { return tt.err }
			c.Dispatcher = failingDispatcher(tt.err)
			c.Store = fakeStore{Store: c.Store, create: fail, publish: fail, reset: fail, messages: func(persistence.MessagesQuery) (persistence.MessagesPage, error) {
				return persistence.MessagesPage{Unread: true}, nil
			}}
		})
		e.send(alice, 0, "x").want(t, tt.change)
		e.post(alice, "createConvo", obj{"groupId": group, "cipherSuite": suite}).want(t, tt.change)
		e.post(alice, "publishKeyPackage", obj{"keyPackage": base64Of("k"), "cipherSuite": suite}).want(t, tt.change)
		e.get(alice, "getEpoch", "convoId", group).want(t, tt.query)
		e.get(alice, "getMessages", "convoId", group).want(t, tt.query) // marking as read failed
	}
}
