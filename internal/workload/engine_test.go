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
	"catbird/test/tier"
)

// fullMixConfig configures a load that uses every operation on a few conversations.
func fullMixConfig(urls ...string) workload.Config {
	return workload.Config{
		BaseURLs: urls, Token: catbird.HS256([]byte(harness.Secret), ""),
		Conversations: 4, Members: 4, Clients: 8, MessageBytes: 200, Seed: 1, Duration: harness.DefaultTimeout,
		Mix: workload.Mix{
			workload.SendMessage: 10, workload.Commit: 3, workload.AddMembers: 3, workload.LeaveConvo: 3,
			workload.GetEpoch: 3, workload.GetMessages: 3, workload.GetCommits: 2, workload.GetConvos: 2,
		},
	}
}

// runOperations runs cfg until limit operations are complete, and returns the report and the number
// of operations. It applies change to the ledger before the run.
func runOperations(t *testing.T, cfg workload.Config, limit int64, change ...func(*workload.Ledger)) (*workload.Report, int64) {
	t.Helper()
	var engine atomic.Pointer[workload.Engine]
	var n atomic.Int64
	cfg.Observe = func(o workload.Operation) {
		if n.Add(1) >= limit {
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
	tier.Long(t, "runs a node under load")
	for _, test := range []struct {
		name    string
		payload workload.Payload
		actors  bool
	}{{"random", workload.Random, true}, {"mls", workload.MLS, true}, {"direct", workload.Random, false}} {
		t.Run(test.name, func(t *testing.T) {
			n := harness.Start(t, harness.SQLite(t), harness.Actors(test.actors))
			cfg := fullMixConfig(n.URL)
			if cfg.Payload = test.payload; cfg.Payload == workload.MLS {
				cfg.MessageBytes = 0
			}
			r, seen := runOperations(t, cfg, 300)
			if !r.OK() {
				t.Errorf("verification: %+v", r.Verification)
			}
			if all := r.Total.OK + r.Total.Conflicts + r.Total.Failed; all != seen || r.Total.Failed != 0 {
				t.Errorf("total = %+v, errors = %+v; want %d operations and no failures", r.Total, r.Errors, seen)
			}
			ok := map[workload.Op]int64{}
			for _, o := range r.Operations {
				if ok[o.Op] = o.OK; o.OK == 0 || o.P50 <= 0 || o.P50 > o.P99 || o.P99 > o.Max {
					t.Errorf("%s: got %+v, want successes and 0 < p50 <= p99 <= max", o.Op, o)
				}
			}
			if v := r.Verification; v.Messages != ok[workload.SendMessage] || v.Conversations != cfg.Conversations {
				t.Errorf("verification = %+v, want %d messages in %d conversations", v, ok[workload.SendMessage], cfg.Conversations)
			}
			// In an MLS group, a member who leaves voluntarily stores no commit.
			changes := ok[workload.Commit] + ok[workload.AddMembers] + ok[workload.LeaveConvo]
			if v := r.Verification; cfg.Payload == workload.Random && v.Commits != changes {
				t.Errorf("read back %d commits, want %d", v.Commits, changes)
			}
		})
	}
}

// Many requests of uncoordinated clients are refused, but the cluster must keep its guarantees.
func TestUncoordinatedClients(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := fullMixConfig(n.URL)
	cfg.Uncoordinated = true
	r, _ := runOperations(t, cfg, 500)
	if !r.OK() {
		t.Errorf("verification: %+v", r.Verification)
	}
	if r.Total.OK == 0 || r.Total.Conflicts == 0 || r.Total.Failed == 0 {
		t.Errorf("total = %+v, want successes, conflicts and failures", r.Total)
	}
}

// Large conversations are created in several steps.
func TestLargeConversations(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := fullMixConfig(n.URL)
	cfg.Conversations, cfg.Members, cfg.Payload, cfg.MessageBytes = 1, 180, workload.MLS, 0
	r, _ := runOperations(t, cfg, 20)
	if !r.OK() {
		t.Errorf("verification: %+v", r.Verification)
	}
	// All founders are members: no request is refused.
	if r.Total.Failed != 0 || r.Verification.Commits < 3 {
		t.Errorf("errors = %+v, verification = %+v; want no failures and at least 3 commits", r.Errors, r.Verification)
	}
}

func TestStopEndsTheLoadEarly(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := fullMixConfig(n.URL)
	cfg.Duration = workload.MaxDuration
	r, _ := runOperations(t, cfg, 10)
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

func TestCancellationAbortsTheRun(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	ctx, cancel := context.WithCancelCause(t.Context())
	cause := errors.New("enough")
	cfg := fullMixConfig(n.URL)
	cfg.Observe = func(workload.Operation) { cancel(cause) }
	r, err := run(t, ctx, cfg)
	if !errors.Is(err, cause) || r == nil || r.OK() {
		t.Errorf("Run = %+v, %v; want a report that is not OK and %v", r, err, cause)
	}
}

func TestUnreachableNode(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	cfg := fullMixConfig(s.URL)
	cfg.Attempts = 1
	r, err := run(t, t.Context(), cfg)
	if r != nil || workload.ErrorNameOf(err).Name != "connection refused" {
		t.Errorf("Run = %v, %v; want no report and connection refused", r, err)
	}
}

func TestAnEngineRunsOnce(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	cfg := fullMixConfig(n.URL)
	cfg.Duration = time.Millisecond
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.Run(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := e.Run(t.Context()); !errors.Is(err, workload.ErrAlreadyRun) {
		t.Errorf("second Run = %v, want ErrAlreadyRun", err)
	}
}

// With tokens from a file, the same accounts leave conversations and join them again.
func TestLoadWithTokensFromFile(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true), func(c *config.Config) {
		c.Auth.EnforceLXM, c.Auth.EnforceJTI = false, false
	})
	sign := catbird.HS256([]byte(harness.Secret), "")
	var file strings.Builder
	for i := range 6 {
		tok, err := sign(harness.DID("token", i), "") // for all endpoints
		if err != nil {
			t.Fatal(err)
		}
		file.WriteString(strings.Replace(tok, "\n", "", 1) + "\n\n# a comment\n")
	}
	tokens, err := workload.ReadTokens(file.String())
	if err != nil {
		t.Fatal(err)
	}
	cfg := fullMixConfig(n.URL)
	cfg.Token, cfg.DIDs = tokens.Token, tokens.DIDs
	r, _ := runOperations(t, cfg, 300)
	if !r.OK() || r.Total.Failed != 0 {
		t.Errorf("errors %+v, verification %+v", r.Errors, r.Verification)
	}
}
