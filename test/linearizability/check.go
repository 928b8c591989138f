package linearizability

import (
	"context"
	"math"
	"runtime"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// Status is the result of checking one conversation.
type Status string

// The values of Status.
const (
	OK        Status = "ok"
	Violated  Status = "violated"
	Undecided Status = "undecided" // the check timed out
)

// CheckConfig configures [Check]. The zero value is valid.
type CheckConfig struct {
	// PerConvo limits how long one conversation is checked. The default is one minute. Reducing a
	// violation has the same limit.
	PerConvo time.Duration
	// Workers is the number of conversations that are checked concurrently. The default is
	// GOMAXPROCS.
	Workers int
	// Dir is an existing directory for files about violations: the smallest history as text, as
	// JSON lines, and as an HTML visualization. If Dir is empty, no files are written.
	Dir string
	// AnyMemberRemoves must be true if the nodes run with REMOVE_POLICY=member.
	AnyMemberRemoves bool
}

// Report is the result of [Check].
type Report struct {
	Results    []Result    // one for each conversation, in the order of History.Convos
	Violations []Violation // of all rules
}

// OK reports whether all conversations were checked and none violates a rule.
func (r Report) OK() bool {
	for _, one := range r.Results {
		if one.Status != OK {
			return false
		}
	}
	return len(r.Violations) == 0
}

// Result is the result for the operations of one conversation.
type Result struct {
	Convo  string
	Status Status
	Ops    int // the number of checked operations; failed ones are ignored
	Took   time.Duration
}

// Violation is a violated rule.
type Violation struct {
	Convo string
	Rule  string // the rule, as a sentence
	// Text is the smallest history that violates the rule, with one operation or ownership interval
	// on each line, sorted by start time.
	Text string
	// Ops are the operations in Text.
	Ops []Op
	// Files are the files in CheckConfig.Dir.
	Files []string
}

// Check checks a history. It blocks until all conversations are checked or have timed out. If ctx
// is canceled, the remaining ones are Undecided. It returns an error if the history is incomplete
// or a file cannot be written. A violation is not an error.
func Check(ctx context.Context, h History, cfg CheckConfig) (Report, error) {
	if cfg.PerConvo <= 0 {
		cfg.PerConvo = time.Minute
	}
	if cfg.Workers <= 0 {
		cfg.Workers = runtime.GOMAXPROCS(0)
	}
	all, err := splitByConvo(h)
	if err != nil {
		return Report{}, err
	}
	found := make([]convoResult, len(all))
	work := make(chan int, len(all))
	for i := range all {
		work <- i
	}
	close(work)
	var wg sync.WaitGroup
	for range cfg.Workers {
		wg.Go(func() {
			for i := range work {
				found[i] = all[i].check(ctx, cfg)
			}
		})
	}
	wg.Wait()
	r, err := mergeResults(found)
	r.Violations = append(r.Violations, checkOwnership(h.Ownership)...)
	return r, err
}

// convoResult is the result for one conversation.
type convoResult struct {
	result     Result
	violations []Violation
	err        error
}

func mergeResults(found []convoResult) (Report, error) {
	var r Report
	for _, f := range found {
		if f.err != nil {
			return Report{}, f.err
		}
		r.Results = append(r.Results, f.result)
		r.Violations = append(r.Violations, f.violations...)
	}
	return r, nil
}

// check checks one conversation.
func (s convoHistory) check(ctx context.Context, cfg CheckConfig) convoResult {
	begin := time.Now()
	checked := len(s.ops)
	s = s.resolve()
	v, err := s.decide(ctx, cfg.PerConvo, cfg.AnyMemberRemoves)
	f := convoResult{err: err, result: Result{Convo: s.convo.ID, Status: v, Ops: checked}}
	f.result.Took = time.Since(begin)
	if f.violations = s.checkPages(); len(f.violations) > 0 {
		f.result.Status = Violated
	}
	if v != Violated || err != nil {
		return f
	}
	one, err := s.reduce(ctx, cfg.PerConvo, cfg.AnyMemberRemoves).violation(cfg)
	f.violations, f.err = append(f.violations, one), err
	return f
}

// decide searches for an order in which the model returns the same responses.
func (s convoHistory) decide(ctx context.Context, limit time.Duration, anyMemberRemoves bool) (Status, error) {
	m, calls, err := s.prepare(anyMemberRemoves)
	if err != nil {
		return Undecided, err
	}
	return m.decide(ctx, limit, calls), nil
}

func (m *model) decide(ctx context.Context, limit time.Duration, calls []*call) Status {
	stop := func() bool { return ctx.Err() != nil }
	result := porcupine.CheckOperationsTimeout(m.porcupine(stop), operations(calls), limit)
	switch {
	case stop() || result == porcupine.Unknown:
		return Undecided
	case result == porcupine.Illegal:
		return Violated
	}
	return OK
}

// operations converts calls for porcupine.
func operations(calls []*call) []porcupine.Operation {
	out := make([]porcupine.Operation, len(calls))
	for i, c := range calls {
		out[i] = porcupine.Operation{ClientId: c.op.Client, Input: c, Call: int64(c.op.Call), Return: int64(c.op.Return)}
		if c.op.Output.Outcome == Unknown {
			out[i].Return = math.MaxInt64
		}
	}
	return out
}
