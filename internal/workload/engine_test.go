package workload_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/server/config"
	"catbird/test/harness"
)

// everything configures a load with all operations on few conversations, without an end.
func everything(urls ...string) workload.Config {
	return workload.Config{
		BaseURLs: urls, Token: catbird.HS256([]byte(harness.Secret), ""),
		Conversations: 4, Members: 4, Clients: 8, MessageBytes: 200, Seed: 1, Duration: harness.DefaultTimeout,
		Mix: workload.Mix{
			workload.SendMessage: 10, workload.Commit: 3, workload.AddMembers: 3, workload.LeaveConvo: 3,
			workload.GetEpoch: 3, workload.GetMessages: 3, workload.GetCommits: 2, workload.GetConvos: 2,
		},
	}
}

// until runs cfg until most operations are complete. It returns the report and the number of operations.
// change may change the ledger before.
func until(t *testing.T, cfg workload.Config, most int64, change ...func(*workload.Ledger)) (*workload.Report, int64) {
	t.Helper()
	var engine atomic.Pointer[workload.Engine]
	var n atomic.Int64
	cfg.Observe = func(workload.Operation) {
		if n.Add(1) >= most {
			engine.Load().Stop()
		}
	}
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	engine.Store(e)
	for _, f := range change {
		f(e.Ledger())
	}
	r, err := e.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r, n.Load()
}

func TestLoadOnANode(t *testing.T) {
	for _, test := range []struct {
		name    string
		payload workload.Payload
		actors  bool
	}{{"random", workload.Random, true}, {"mls", workload.MLS, true}, {"direct", workload.Random, false}} {
		t.Run(test.name, func(t *testing.T) {
			n := harness.Start(t, harness.SQLite(t), harness.Actors(test.actors))
			cfg := everything(n.URL)
			if cfg.Payload = test.payload; cfg.Payload == workload.MLS {
				cfg.MessageBytes = 0
			}
			r, seen := until(t, cfg, 300)
			if !r.OK() {
				t.Errorf("verification: %+v", r.Verification)
			}
			if all := r.Total.OK + r.Total.Conflicts + r.Total.Failed; all != seen || r.Total.Failed != 0 {
				t.Errorf("of %d operations the report has %+v, and these errors: %+v", seen, r.Total, r.Errors)
			}
			ok := map[workload.Op]int64{}
			for _, o := range r.Operations {
				if ok[o.Op] = o.OK; o.OK == 0 || o.P50 <= 0 || o.P50 > o.P99 || o.P99 > o.Max {
					t.Errorf("%s: %+v", o.Op, o)
				}
			}
			if v := r.Verification; v.Messages != ok[workload.SendMessage] || v.Conversations != cfg.Conversations {
				t.Errorf("%d messages were acknowledged, and read back were %+v", ok[workload.SendMessage], v)
			}
			// In an MLS group who leaves by themselves leaves no commit.
			changes := ok[workload.Commit] + ok[workload.AddMembers] + ok[workload.LeaveConvo]
			if v := r.Verification; cfg.Payload == workload.Random && v.Commits != changes {
				t.Errorf("%d commits were read back, and %d acknowledged", v.Commits, changes)
			}
		})
	}
}

// Uncoordinated clients are refused many requests, but the cluster must keep its guarantees.
func TestUncoordinatedClients(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := everything(n.URL)
	cfg.Uncoordinated = true
	r, _ := until(t, cfg, 500)
	if !r.OK() {
		t.Errorf("verification: %+v", r.Verification)
	}
	if r.Total.OK == 0 || r.Total.Conflicts == 0 || r.Total.Failed == 0 {
		t.Errorf("the clients were coordinated: %+v", r.Total)
	}
}

// Large conversations are created in several steps.
func TestLargeConversations(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := everything(n.URL)
	cfg.Conversations, cfg.Members, cfg.Payload, cfg.MessageBytes = 1, 180, workload.MLS, 0
	r, _ := until(t, cfg, 20)
	if !r.OK() {
		t.Errorf("verification: %+v", r.Verification)
	}
	// All founders are members: no request is refused.
	if r.Total.Failed != 0 || r.Verification.Commits < 3 {
		t.Errorf("%+v, %+v", r.Errors, r.Verification)
	}
}

func TestStopEndsTheLoadEarly(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := everything(n.URL)
	cfg.Duration = workload.MaxDuration
	r, _ := until(t, cfg, 10)
	if !r.EndedEarly || !r.OK() {
		t.Errorf("ended early: %v, verification: %+v", r.EndedEarly, r.Verification)
	}
}

func run(t *testing.T, ctx context.Context, cfg workload.Config) (*workload.Report, error) {
	t.Helper()
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return e.Run(ctx)
}

func TestEndOfContextAborts(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	ctx, cancel := context.WithCancelCause(t.Context())
	gone := errors.New("enough")
	cfg := everything(n.URL)
	cfg.Observe = func(workload.Operation) { cancel(gone) }
	r, err := run(t, ctx, cfg)
	if !errors.Is(err, gone) || r == nil || r.OK() {
		t.Errorf("report %+v, error %v", r, err)
	}
}

func TestUnreachableNode(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	cfg := everything(s.URL)
	cfg.Attempts = 1
	r, err := run(t, t.Context(), cfg)
	if r != nil || workload.ErrorNameOf(err).Name != "connection refused" {
		t.Errorf("report %v, error %v", r, err)
	}
}

func TestAnEngineRunsOnce(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	cfg := everything(n.URL)
	cfg.Duration = time.Millisecond
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.Run(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := e.Run(t.Context()); !errors.Is(err, workload.ErrUsed) {
		t.Errorf("a second run: %v", err)
	}
}

// With given tokens, their accounts leave conversations and join them again.
func TestGivenTokens(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true), func(c *config.Config) {
		c.Auth.EnforceLXM, c.Auth.EnforceJTI = false, false
	})
	made := catbird.HS256([]byte(harness.Secret), "")
	var file strings.Builder
	for i := range 6 {
		tok, err := made(harness.DID("token", i), "") // for all endpoints
		if err != nil {
			t.Fatal(err)
		}
		file.WriteString(strings.Replace(tok, "\n", "", 1) + "\n\n# a comment\n")
	}
	tokens, err := workload.ReadTokens(strings.NewReader(file.String()))
	if err != nil {
		t.Fatal(err)
	}
	cfg := everything(n.URL)
	cfg.Token, cfg.DIDs = tokens.Token, tokens.DIDs
	r, _ := until(t, cfg, 300)
	if !r.OK() || r.Total.Failed != 0 {
		t.Errorf("errors %+v, verification %+v", r.Errors, r.Verification)
	}
}
