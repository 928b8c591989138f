package linearizability

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"catbird/conversation"
)

// reference produces responses by applying conversation.Decide at one instant within each request.
// Its histories are linearizable by construction, independently of the model.
type reference struct {
	t     *rapid.T
	state conversation.State
	log   []Row
	keys  map[scopedKey]storedResult
	rows  map[string][]Row // that each account can read
	left  map[string]int64
}

type storedResult struct {
	digest string
	out    Output
}

var testAccounts = []string{"did:plc:alice", "did:plc:bob", "did:plc:carol"}

// generateHistory generates linearizable histories of requests with random times. Some requests
// have no response, some of those have no effect, and some are repeated.
func generateHistory(t *rapid.T) convoHistory {
	ref := &reference{
		t: t, keys: map[scopedKey]storedResult{}, rows: map[string][]Row{}, left: map[string]int64{},
		state: conversation.State{Creator: testAccounts[0], Members: conversation.Members{}.With(time.Time{}, testAccounts[0], testAccounts[1])},
	}
	type effect struct {
		op *Op
		at time.Duration
	}
	var ops []*Op
	var order []effect
	n := rapid.IntRange(1, 25).Draw(t, "operations")
	for i := range n {
		op := ref.request(i)
		ops = append(ops, op)
		order = append(order, effect{op, time.Duration(rapid.IntRange(int(op.Call), int(op.Return)).Draw(t, "instant"))})
		if op.Kind.changes() && rapid.IntRange(0, 5).Draw(t, "lost") == 0 {
			op.Output = Lost() // may take effect after Return
			order[i].at = op.Call + time.Duration(rapid.IntRange(0, 400).Draw(t, "late"))
		}
	}
	slices.SortStableFunc(order, func(a, b effect) int { return int(a.at - b.at) })
	for _, e := range order {
		lost := e.op.Output.Outcome == Unknown
		if lost && rapid.Bool().Draw(t, "never") {
			continue
		}
		out := ref.do(e.op, e.at)
		if !lost {
			e.op.Output = out
		}
	}
	s := convoHistory{convo: Convo{ID: "c", Creator: testAccounts[0], Members: testAccounts[:2]}}
	for _, op := range ops {
		s.ops = append(s.ops, *op)
	}
	if rapid.Bool().Draw(t, "final") {
		s.ops = append(s.ops, Op{ID: int64(n + 1), Convo: "c", Kind: ReadLog, Call: 1000, Return: 1001, Output: Output{Outcome: Succeeded, Seq: ref.state.Seq, Rows: ref.log}})
	}
	return s
}

// request generates a request and its times.
func (r *reference) request(i int) *Op {
	call := rapid.IntRange(0, 300).Draw(r.t, "call")
	op := &Op{
		ID: int64(i + 1), Client: i, Convo: "c", Caller: rapid.SampledFrom(testAccounts).Draw(r.t, "caller"),
		Call: time.Duration(call), Return: time.Duration(call + rapid.IntRange(0, 100).Draw(r.t, "took")),
		Kind: rapid.SampledFrom([]Kind{GetEpoch, GetMessages, SendMessage, SendMessage, Commit, AddMembers, LeaveConvo}).Draw(r.t, "kind"),
	}
	in := &op.Input
	if op.Kind == SendMessage || (op.Kind.changes() && rapid.Bool().Draw(r.t, "expects")) {
		e := rapid.Int64Range(0, 3).Draw(r.t, "epoch")
		in.Epoch = &e
	}
	switch op.Kind {
	case AddMembers, LeaveConvo:
		in.DIDs = []string{rapid.SampledFrom(testAccounts).Draw(r.t, "who")}
	case GetMessages:
		if rapid.Bool().Draw(r.t, "since") {
			since := rapid.Int64Range(0, 6).Draw(r.t, "seq")
			in.Since = &since
		}
		in.Limit = rapid.IntRange(0, 5).Draw(r.t, "limit")
	}
	if op.Kind.changes() {
		if op.Kind == SendMessage || rapid.Bool().Draw(r.t, "bytes") {
			in.Payload = fmt.Sprint("p", rapid.IntRange(0, 30).Draw(r.t, "payload")) // some are the same
		}
		in.Key = rapid.SampledFrom([]string{"", "", "k1", "k2"}).Draw(r.t, "key")
	}
	return op
}

// do processes a request at a certain time.
func (r *reference) do(op *Op, at time.Duration) Output {
	switch op.Kind {
	case GetEpoch:
		if !r.state.Members.Has(op.Caller) {
			return Refusal(conversation.NotMember, 0)
		}
		return Output{Outcome: Succeeded, Epoch: r.state.Epoch}
	case GetMessages:
		return r.page(op)
	}
	digest := fmt.Sprint(op.Input.DIDs, op.Input.Payload, op.Input.Epoch != nil)
	if op.Input.Epoch != nil {
		digest += fmt.Sprint(*op.Input.Epoch)
	}
	if d, known := r.keys[op.scopedKey()]; known && op.Input.Key != "" {
		if d.digest != digest {
			return Refusal(conversation.IdempotencyConflict, 0)
		}
		return d.out
	}
	return r.change(op, digest, at)
}

func (r *reference) page(op *Op) Output {
	last := r.state.Seq
	if !r.state.Members.Has(op.Caller) {
		seq, left := r.left[op.Caller]
		if !left {
			return Refusal(conversation.NotMember, 0)
		}
		last = seq
	}
	limit := op.Input.Limit
	if limit == 0 {
		limit = 50
	}
	rows := r.rows[op.Caller]
	if since := op.Input.Since; since != nil {
		rows = slices.DeleteFunc(slices.Clone(rows), func(row Row) bool { return row.Seq <= *since })
		rows = rows[:min(limit, len(rows))]
	} else {
		rows = rows[max(0, len(rows)-limit):]
	}
	return Output{Outcome: Succeeded, Seq: last, Rows: slices.Clone(rows)}
}

func (r *reference) change(op *Op, digest string, at time.Duration) Output {
	bytes := []byte(op.Input.Payload)
	var c conversation.Command
	switch op.Kind {
	case SendMessage:
		c = conversation.Send{Epoch: *op.Input.Epoch, Ciphertext: bytes}
	case Commit:
		c = conversation.Commit{Commit: bytes, ExpectedEpoch: op.Input.Epoch}
	case AddMembers:
		c = conversation.AddMembers{DIDs: op.Input.DIDs, Commit: bytes, ExpectedEpoch: op.Input.Epoch}
	case LeaveConvo:
		c = conversation.Leave{Target: op.Input.DIDs[0], Commit: bytes, ExpectedEpoch: op.Input.Epoch}
	}
	id := fmt.Sprint("row-", op.ID)
	change, next, err := conversation.Decide(conversation.Env{Now: time.UnixMicro(int64(at)), Policy: conversation.DefaultPolicy()}, r.state,
		&conversation.Request{ID: id, Convo: "c", Caller: op.Caller, Command: c})
	if err != nil {
		return Refusal(conversation.CodeOf(err), r.current(err))
	}
	before := r.state.Members
	r.state = next
	r.log = append(r.log, Row{ID: id, Kind: change.Row.Kind, Sender: op.Caller, Epoch: change.Row.Epoch, Seq: change.Row.Seq, Payload: op.Input.Payload})
	for _, did := range testAccounts {
		if before.Has(did) || next.Members.Has(did) {
			r.rows[did] = append(r.rows[did], r.log[len(r.log)-1])
		}
	}
	if op.Kind == LeaveConvo {
		r.left[op.Input.DIDs[0]] = next.Seq
	}
	out := Output{Outcome: Succeeded, Epoch: next.Epoch}
	if op.Kind == SendMessage {
		out.Seq, out.MessageID = next.Seq, id
	}
	if op.Input.Key != "" {
		r.keys[op.scopedKey()] = storedResult{digest, out}
	}
	return out
}

func (r *reference) current(err error) int64 {
	if conversation.CodeOf(err) != conversation.EpochMismatch {
		return 0
	}
	return r.state.Epoch
}

// propertyTimeout limits one check. Most take a millisecond.
const propertyTimeout = 2 * time.Second

// checkStatus checks a history like Check.
func checkStatus(t *rapid.T, s convoHistory) Status {
	v, err := s.resolve().decide(t.Context(), propertyTimeout, false)
	if err != nil {
		t.Fatal(err)
	}
	if v == OK && len(s.checkPages()) > 0 {
		return Violated
	}
	return v
}

// sortedCopy returns a copy of s with its operations sorted by start time.
func (s convoHistory) sortedCopy() convoHistory {
	s.ops = slices.Clone(s.ops)
	slices.SortStableFunc(s.ops, func(a, b Op) int { return int(a.Call - b.Call) })
	return s
}

func TestGeneratedHistoriesPass(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := generateHistory(t)
		if v := checkStatus(t, s.sortedCopy()); v != OK {
			t.Fatalf("%s:\n%s", v, formatOps(s.ops))
		}
	})
}

// A reduced history of a correct service has no violation.
func TestReductionAddsNoViolation(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := generateHistory(t).sortedCopy().resolve()
		removed := map[int64]bool{}
		for _, op := range s.ops {
			if rapid.Bool().Draw(t, "removed") {
				removed[op.ID] = true
			}
		}
		cut := time.Duration(rapid.IntRange(0, 1001).Draw(t, "cut"))
		for name, smaller := range map[string]convoHistory{
			"cut": s.upTo(cut), "without": s.without(removed), "both": s.upTo(cut).without(removed),
		} {
			v, err := smaller.decide(t.Context(), propertyTimeout, false)
			if err != nil || v != OK {
				t.Fatalf("%s: %s, %v:\n%s\nof:\n%s", name, v, err, formatOps(smaller.ops), formatOps(s.ops))
			}
		}
	})
}

// If a response is changed, Check reports a violation, unless the changed response is possible. The
// reduced history has a violation, too.
func TestReductionKeepsTheViolation(t *testing.T) {
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		s := generateHistory(t).sortedCopy()
		op := &s.ops[rapid.IntRange(0, len(s.ops)-1).Draw(t, "operation to corrupt")]
		op.Output.Epoch += rapid.SampledFrom([]int64{-1, 1}).Draw(t, "epoch error")
		if op.Output.Outcome == Unknown || checkStatus(t, s.sortedCopy()) != Violated {
			return
		}
		s = s.resolve()
		small := s.reduce(t.Context(), propertyTimeout, false)
		if v, err := small.decide(t.Context(), propertyTimeout, false); err != nil || v != Violated || len(small.ops) > len(s.ops) {
			t.Fatalf("%s, %v:\n%s\nof:\n%s", v, err, formatOps(small.ops), formatOps(s.ops))
		}
		found++
	})
	if found == 0 {
		t.Error("no corrupted response was detected")
	}
}
