package rollout

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"catbird/server/config"
)

const testRound = 10 * time.Second

// change is a generated change of a conversation, which a fault can make worse.
type change struct {
	byActor bool
	group   int
	ms      float64
	failed  bool
}

// simulation is a plan under generated traffic, whose two paths are equally good until a test sets a fault.
type simulation struct {
	state
	t    *testing.T
	rand *rand.Rand

	rate   float64 // changes a second
	noisy  bool    // there are pauses and bursts
	fault  func(*change)
	actors int
}

func simulate(t *testing.T, seed uint64, steps string, rate float64) *simulation {
	parsed, err := config.ParsePlan(steps)
	if err != nil {
		t.Fatal(err)
	}
	s := &simulation{t: t, rand: rand.New(rand.NewPCG(seed, 0)), rate: rate, actors: 500}
	s.Now = time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)
	s.start(parsed)
	return s
}

// round generates the traffic of a round, and reports it.
func (s *simulation) round() {
	s.Now = s.Now.Add(testRound)
	r := report{node: "a", actors: s.actors, shares: map[string]int{"a": s.Percent}}
	// Noise multiplies all latencies of one path in this round: one round in 100 is ten times as slow.
	factor := func() float64 {
		switch {
		case !s.noisy:
			return 1
		case s.rand.IntN(100) == 0:
			return 10
		default:
			return math.Exp(.25 * s.rand.NormFloat64())
		}
	}
	factors := map[bool]float64{true: factor(), false: factor()}
	add := func(byActor bool) {
		c := change{byActor: byActor, group: s.rand.IntN(len(r.Groups)), ms: 5 * factors[byActor] * math.Exp(.6*s.rand.NormFloat64())}
		if s.fault != nil {
			s.fault(&c)
		}
		to := &r.Direct
		if c.byActor {
			to = &r.Groups[c.group]
		}
		to.observe(time.Duration(c.ms*float64(time.Millisecond)), c.failed)
	}
	for range int(s.rate*testRound.Seconds() + s.rand.Float64()) {
		add(s.rand.IntN(100) < s.Percent)
	}
	if s.Percent == 100 {
		for range 2 * probesPerReport {
			add(false)
		}
	}
	s.recordDuplicates(nil, s.Now, "")
	s.record(r, testRound)
}

// run continues for d, or until the plan ends.
func (s *simulation) run(d time.Duration) {
	for end := s.Now.Add(d); s.plan.isActive() && s.Now.Before(end); {
		s.round()
	}
}

// reach continues until actors serve a share.
func (s *simulation) reach(percent int) {
	s.t.Helper()
	for end := s.Now.Add(6 * time.Hour); s.Percent != percent; s.round() {
		if !s.plan.isActive() || s.Now.After(end) {
			s.t.Fatalf("the plan has not reached %d%%: %+v", percent, s.view())
		}
	}
}

func (s *simulation) expect(state string, percent int, reason string) {
	s.t.Helper()
	if v := s.view(); v.State != state || *v.Percent != percent || !strings.Contains(v.Reason, reason) {
		s.t.Fatalf("after %v, the plan is %s at %d%%: %q, %+v; want %s at %d%%: %q",
			s.Now.Sub(s.plan.Started), v.State, *v.Percent, v.Reason, v.Criteria, state, percent, reason)
	}
}

// sometimes applies a fault to a share of the changes of one path or both.
func (s *simulation) sometimes(share float64, onlyActors bool, fault func(*change)) {
	s.fault = func(c *change) {
		if (c.byActor || !onlyActors) && s.rand.Float64() < share {
			fault(c)
		}
	}
}

func fail(c *change) { c.failed = true }

func delay(ms float64) func(*change) { return func(c *change) { c.ms += ms } }
