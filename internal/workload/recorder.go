package workload

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	catbird "catbird/clients/go"
)

const (
	// Histograms hold latencies from 1 µs to maxLatency (longer ones count as maxLatency) with a
	// precision of 0.1% for the whole run and 1% for an interval.
	maxLatency     = time.Hour
	totalDigits    = 3
	intervalDigits = 2

	// maxSamples limits how many intervals a run is divided into. maxErrorNames limits how many
	// different errors are counted separately.
	maxSamples    = 600
	maxErrorNames = 200
)

// intervals are the possible lengths of an interval.
var intervals = []time.Duration{
	250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour,
}

func intervalFor(d time.Duration) time.Duration {
	for _, i := range intervals {
		if d/i <= maxSamples {
			return i
		}
	}
	return intervals[len(intervals)-1]
}

// latencies is a histogram of fixed size. It is not safe for concurrent use.
type latencies struct{ h *hdrhistogram.Histogram }

func newLatencies(digits int) latencies {
	return latencies{hdrhistogram.New(1, maxLatency.Microseconds(), digits)}
}

func (l latencies) record(d time.Duration) {
	_ = l.h.RecordValue(min(max(d, time.Microsecond), maxLatency).Microseconds()) // in range, so it fits
}

// quantile returns percentile q in milliseconds.
func (l latencies) quantile(q float64) float64 {
	if l.h.TotalCount() == 0 {
		return 0
	}
	return millis(time.Duration(l.h.ValueAtQuantile(q)) * time.Microsecond)
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// measurement is the result of one kind of operation, or of all.
type measurement struct {
	ok, conflicts, failed int64
	total, interval       latencies
	sum                   time.Duration
	current               Sample // the current interval
	series                []Sample
}

func newMeasurement() *measurement {
	return &measurement{total: newLatencies(totalDigits), interval: newLatencies(intervalDigits)}
}

func (m *measurement) record(o *Operation) {
	switch {
	case o.Conflict:
		m.conflicts++
		m.current.Conflicts++
	case o.Err != nil:
		m.failed++
		m.current.Failed++
	default:
		m.ok++
		m.current.OK++
	}
	m.total.record(o.Latency())
	m.interval.record(o.Latency())
	m.sum += o.Latency()
}

// endInterval starts a new interval.
func (m *measurement) endInterval() {
	s := m.current
	s.P50, s.P99, s.Max = m.interval.quantile(50), m.interval.quantile(99), m.interval.quantile(100)
	m.series = append(m.series, s)
	m.current = Sample{}
	m.interval.h.Reset()
}

type errorKey struct {
	op   string
	name ErrorName
}

type errorCount struct {
	count   int64
	example string
}

// errorCounts counts errors by name and keeps an example of each.
type errorCounts map[errorKey]*errorCount

func (c errorCounts) add(op string, err error) {
	key := errorKey{op, ErrorNameOf(err)}
	if c[key] == nil {
		if len(c) >= maxErrorNames {
			key = errorKey{"", ErrorName{Origin: FromClient, Name: "others"}}
		}
		if c[key] == nil {
			c[key] = &errorCount{example: err.Error()}
		}
	}
	c[key].count++
}

// recorder measures a run. It is safe for concurrent use.
type recorder struct {
	interval time.Duration

	mu         sync.Mutex
	start      time.Time // zero: the load has not started
	last       time.Time // end of the latest operation
	recent     latencies // since the last call of progress
	all        *measurement
	deliveries latencies // from sender to reader
	byOp       map[Op]*measurement
	errors     errorCounts
	attempts   errorCounts
	requests   int64
	repeated   int64
	nodes      map[string]*NodeCount
	late       int64 // operations that started late
	maxDelay   time.Duration
	notStarted int64 // due, but never started
}

// lateThreshold is the start delay above which an operation counts as late.
const lateThreshold = 10 * time.Millisecond

func newRecorder(cfg *Config) *recorder {
	r := &recorder{
		interval: intervalFor(cfg.Duration), recent: newLatencies(intervalDigits), all: newMeasurement(), byOp: map[Op]*measurement{},
		errors: errorCounts{}, attempts: errorCounts{}, nodes: map[string]*NodeCount{}, deliveries: newLatencies(totalDigits),
	}
	for _, op := range measuredOps() {
		r.byOp[op] = newMeasurement()
	}
	return r
}

// begin starts the measurement.
func (r *recorder) begin(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start, r.last = at, at
}

// record adds a completed operation.
func (r *recorder) record(o *Operation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.endIntervals(o.Done)
	if o.Done.After(r.last) {
		r.last = o.Done
	}
	r.recent.record(o.Latency())
	r.all.record(o)
	r.byOp[o.Op].record(o)
	if late := o.Sent.Sub(o.Due); late > lateThreshold {
		r.late++
		r.maxDelay = max(r.maxDelay, late)
	}
	if o.Err != nil {
		r.errors.add(string(o.Op), o.Err)
	}
}

// recordDelivery adds the time that a message took to one reader.
func (r *recorder) recordDelivery(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deliveries.record(d)
}

// endIntervals ends the intervals that are over at time at, including empty ones.
func (r *recorder) endIntervals(at time.Time) {
	for at.Sub(r.start) >= time.Duration(len(r.all.series)+1)*r.interval {
		r.all.endInterval()
		for _, t := range r.byOp {
			t.endInterval()
		}
	}
}

// recordAttempt adds an attempt of a request.
func (r *recorder) recordAttempt(o catbird.Observation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.start.IsZero() {
		return
	}
	n := r.nodes[o.Node]
	if n == nil {
		n = &NodeCount{URL: o.Node}
		r.nodes[o.Node] = n
	}
	r.requests++
	n.Requests++
	if o.Attempt > 1 {
		r.repeated++
	}
	if o.Err == nil {
		return
	}
	if o.Status == 0 {
		n.Unanswered++
	}
	r.attempts.add(o.Endpoint, o.Err)
}

// addSkipped adds operations that were due but never started.
func (r *recorder) addSkipped(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notStarted += n
}

// end ends the measurement.
func (r *recorder) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range r.byOp {
		t.endInterval()
	}
	r.all.endInterval()
}

// progress returns the totals, and the latencies since the last call.
func (r *recorder) progress() (p Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p.OK, p.Conflicts, p.Failed, p.Late = r.all.ok, r.all.conflicts, r.all.failed, r.late
	p.P50, p.P99, p.Max = r.recent.quantile(50), r.recent.quantile(99), r.recent.quantile(100)
	r.recent.h.Reset()
	return p
}

// list returns the errors, the most frequent first.
func (c errorCounts) list() []ErrorCount {
	out := make([]ErrorCount, 0, len(c))
	for key, n := range c {
		out = append(out, ErrorCount{Operation: key.op, ErrorName: key.name, Count: n.count, Example: n.example})
	}
	slices.SortFunc(out, func(a, b ErrorCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Operation, b.Operation), cmp.Compare(a.Name, b.Name))
	})
	return out
}
