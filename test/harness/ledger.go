package harness

import (
	"context"
	"slices"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload"
)

// Unreachable is the error code for changes that did not reach any node.
const Unreachable conversation.Code = "unreachable"

// Ledger is a [workload.Ledger] that reports violations as test failures.
type Ledger struct{ *workload.Ledger }

// NewLedger returns an empty ledger.
func NewLedger() Ledger { return Ledger{workload.NewLedger()} }

// Count returns the number of changes that failed with code, which may be OutcomeUnknown or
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

// CheckErrors fails the test if changes failed with errors other than EpochMismatch and the
// allowed ones.
func (l Ledger) CheckErrors(t testing.TB, allowed ...conversation.Code) {
	t.Helper()
	for _, e := range l.Errors() {
		if code := codeOf(e.ErrorName); code != conversation.EpochMismatch && !slices.Contains(allowed, code) {
			t.Errorf("%d × %s failed with %s, for example: %s", e.Count, e.Operation, e.ErrorName, e.Example)
		}
	}
}

// Verify fails the test if the logs, read through c, do not agree with the ledger. It also fails
// the test after an internal error, and after a refusal that is not an error of the API.
func (l Ledger) Verify(t testing.TB, c *catbird.Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), DefaultTimeout)
	defer cancel()
	v := l.Ledger.Verify(ctx, c)
	if !v.OK() {
		t.Errorf("%s\n%+v", v.Summary(), v.Findings)
	}
	for _, e := range l.Errors() {
		if e.Name == string(conversation.InternalServerError) || e.Origin == workload.FromStatus && !e.Unknown {
			t.Errorf("%d × %s failed with %s, for example: %s", e.Count, e.Operation, e.ErrorName, e.Example)
		}
	}
}
