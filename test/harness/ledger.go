package harness

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload"
)

// Unreachable is the code of changes that did not reach any node.
const Unreachable conversation.Code = "unreachable"

// Ledger is a [workload.Ledger] that reports violations as errors of the test.
type Ledger struct{ *workload.Ledger }

// NewLedger returns an empty ledger.
func NewLedger() Ledger { return Ledger{workload.NewLedger()} }

// Count returns the number of changes that ended with code, which may be OutcomeUnknown or
// Unreachable.
func (l Ledger) Count(code conversation.Code) (n int64) {
	for _, e := range l.Errors() {
		if codeOf(e.ErrorName) == code {
			n += e.Count
		}
	}
	return n
}

func codeOf(n workload.ErrorName) conversation.Code {
	switch {
	case n.Unknown:
		return conversation.OutcomeUnknown
	case n.Origin == workload.FromTransport || n.Origin == workload.FromClient: // such as a timeout before the request was sent
		return Unreachable
	default:
		return conversation.Code(n.Name)
	}
}

// CheckErrors fails the test if changes ended with errors other than EpochMismatch and the
// allowed ones.
func (l Ledger) CheckErrors(t testing.TB, allowed ...conversation.Code) {
	t.Helper()
	for _, e := range l.Errors() {
		if code := codeOf(e.ErrorName); code != conversation.EpochMismatch && !slices.Contains(allowed, code) {
			t.Errorf("%d × %s failed with %s, for example: %s", e.Count, e.Operation, e.ErrorName, e.Example)
		}
	}
}

// Verify fails the test if the logs, read through c, do not agree with the ledger.
func (l Ledger) Verify(t testing.TB, c *catbird.Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), DefaultTimeout)
	defer cancel()
	v := l.Ledger.Verify(ctx, c)
	if !v.OK() {
		t.Errorf("%s\n%+v", v.Summary(), v.Findings)
	}
	if n := l.Count(conversation.InternalServerError); n > 0 {
		t.Errorf("%d changes failed with InternalServerError", n)
	}
}

// Load is traffic in the background of a test.
type Load struct {
	Ledger
	*workload.Engine
	running sync.WaitGroup
}

// StartLoad calls [PrepareLoad] and [Load.Start].
func StartLoad(t testing.TB, cfg workload.Config) *Load {
	t.Helper()
	l := PrepareLoad(t, cfg)
	l.Start(t)
	return l
}

// PrepareLoad creates the conversations of a load. Fields of cfg that are not set have defaults
// for tests: tokens of test nodes, no retries, small messages, and a mix of mostly messages.
func PrepareLoad(t testing.TB, cfg workload.Config) *Load {
	t.Helper()
	cfg.Token, cfg.Attempts, cfg.MessageBytes = catbird.HS256([]byte(Secret), ""), cmp.Or(cfg.Attempts, 1), 64
	cfg.Duration, cfg.Timeout = workload.MaxDuration, 30*time.Second
	if cfg.Mix == nil {
		cfg.Mix = workload.Mix{
			workload.SendMessage: 70, workload.Commit: 10, workload.AddMembers: 3, workload.LeaveConvo: 2, workload.GetEpoch: 10, workload.GetMessages: 5,
		}
	}
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l := &Load{Ledger: Ledger{e.Ledger()}, Engine: e}
	t.Cleanup(l.Stop)
	if err := e.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	return l
}

// Start sends traffic until Stop is called or the test ends.
func (l *Load) Start(t testing.TB) {
	l.running.Go(func() { l.Engine.Load(context.WithoutCancel(t.Context())) })
}

// Stop ends the traffic and waits for the responses to all requests.
func (l *Load) Stop() {
	l.Engine.Stop()
	l.running.Wait()
	l.Engine.Close()
}

// AwaitMore waits until n more changes are acknowledged.
func (l *Load) AwaitMore(t testing.TB, n int64) {
	t.Helper()
	goal := l.Acknowledged() + n
	Await(t, "acknowledged changes", func() bool { return l.Acknowledged() >= goal })
}
