package rollout

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"catbird/persistence"
	"catbird/router/admin"
	"catbird/test/tier"
)

const shortPlan = "10:10m,50:10m,100:10m"

// atEachStep runs a test on a simulation that has just reached each step.
func atEachStep(t *testing.T, name string, rate float64, test func(s *simulation, percent int)) {
	for _, percent := range []int{10, 50, 100} {
		t.Run(fmt.Sprintf("%s at %d%%", name, percent), func(t *testing.T) {
			s := simulate(t, uint64(percent), shortPlan, 30)
			for s.Percent != percent {
				s.run(2 * time.Minute)
				s.advance()
			}
			s.rate = rate
			test(s, percent)
		})
	}
}

func TestP95(t *testing.T) {
	for _, top := range []float64{1, 20, 52, 53, 3000} {
		var c counts
		for i := range 1000 {
			c.observe(time.Duration(top*float64(i+1)*float64(time.Microsecond)), false)
		}
		if want := .95 * top; math.Abs(c.p95()-want) > .05*want || (c.p95() > maxP95) != (want > maxP95) {
			t.Errorf("got the P95 %.2f, want %.2f", c.p95(), want)
		}
	}
}

func TestEqualPathsPassEachStepInItsTime(t *testing.T) {
	s := simulate(t, 1, shortPlan, 50)
	for _, percent := range []int{10, 50, 100} {
		s.run(10*time.Minute - testRound)
		s.expect(admin.RolloutRunning, percent, "")
		s.run(testRound)
	}
	s.expect(admin.RolloutDone, 100, "")
}

func TestClearFaultsRollBackWithinTwoMinutes(t *testing.T) {
	for _, c := range []struct {
		name        string
		rate, share float64
		fault       func(*change)
		reason      string
	}{
		{"all slow", 30, 1, delay(30), "Actors were slower"},
		{"a slow tail", 100, .15, delay(200), "Actors were slower"},
		{"slow with little traffic", 2, 1, delay(200), "Actors were slower"},
		{"all fail with little traffic", 2, 1, fail, "Actors failed more often"},
		{"some fail", 200, .02, fail, "Actors failed more often"},
	} {
		atEachStep(t, c.name, c.rate, func(s *simulation, _ int) {
			s.run(2 * time.Minute)
			s.sometimes(c.share, true, c.fault)
			s.run(100 * time.Second) // leaves time to report the fault and to apply the rollback
			s.expect(admin.RolloutRolledBack, 0, c.reason)
		})
	}
}

func TestFaultRollsBackAfterASkippedStep(t *testing.T) {
	s := simulate(t, 1, "10:1h,100:1h", 30)
	s.advance()
	s.sometimes(1, true, fail)
	s.run(100 * time.Second)
	s.expect(admin.RolloutRolledBack, 0, "Actors failed more often")
}

func TestBriefOrLocalTroubleDoesNotRollBack(t *testing.T) {
	terrible := func(c *change) { c.ms, c.failed = 6000, true }
	atEachStep(t, "40 bad seconds", 30, func(s *simulation, percent int) {
		s.sometimes(1, true, terrible)
		s.run(40 * time.Second)
		s.fault = nil
		s.run(15 * time.Minute)
		s.expect(admin.RolloutHeld, percent, `"errors" is missed`)
	})
	atEachStep(t, "one flooded conversation", 30, func(s *simulation, percent int) {
		s.sometimes(.8, true, func(c *change) { c.group = 2; terrible(c) })
		s.run(15 * time.Minute)
		s.expect(admin.RolloutHeld, percent, `"errors" is missed`)
	})
}

func TestOutageHoldsTheStep(t *testing.T) {
	for _, c := range []struct {
		name  string
		share float64
		fault func(*change)
	}{
		{"all fail", 1, fail},
		{"actors fail more", 1, func(c *change) { c.failed = c.byActor || c.group < 2 }},
		{"all slow", 1, delay(300)},
		{"most are slow", .8, delay(300)},
	} {
		atEachStep(t, c.name, 30, func(s *simulation, percent int) {
			s.run(time.Minute)
			s.sometimes(c.share, false, c.fault)
			s.run(15 * time.Minute)
			s.expect(admin.RolloutHeld, percent, "An outage")
			s.fault = nil
			s.run(time.Minute)
			s.expect(admin.RolloutRunning, percent, "")
			if s.run(time.Hour); s.plan.State != admin.RolloutDone {
				s.t.Errorf("the plan has not finished after the outage: %+v", s.view())
			}
		})
	}
	for name, fault := range map[string]func(*change){"a fifth are slow": delay(300), "a fifth fail": fail} {
		atEachStep(t, name, 30, func(s *simulation, percent int) {
			s.sometimes(.2, false, fault)
			s.run(30 * time.Minute)
			s.expect(admin.RolloutHeld, percent, "")
		})
	}
}

func TestNoAdvanceWithoutEvidence(t *testing.T) {
	for _, rate := range []float64{0, .1} {
		atEachStep(t, fmt.Sprint(rate, " changes a second"), rate, func(s *simulation, percent int) {
			s.run(time.Hour)
			s.expect(admin.RolloutHeld, percent, "too little traffic")
		})
	}
	for name, c := range map[string]struct {
		share  float64
		fault  func(*change)
		reason string
	}{
		"a little slower": {1, delay(5), `"latency" is missed`},
		"a few errors":    {.001, fail, `"errors" is missed`},
	} {
		atEachStep(t, name, 100, func(s *simulation, percent int) {
			s.sometimes(c.share, true, c.fault)
			s.run(15 * time.Minute)
			s.expect(admin.RolloutHeld, percent, c.reason)
		})
	}
	t.Run("no search for duplicate epochs", func(t *testing.T) {
		s := simulate(t, 1, shortPlan, 50)
		s.run(9 * time.Minute)
		for range 30 {
			s.Now = s.Now.Add(testRound)
			s.plan.Checked = s.plan.Started.Add(time.Minute)
			s.record(report{shares: map[string]int{}}, testRound)
		}
		s.expect(admin.RolloutHeld, 10, "duplicate epochs has not run")
	})
	t.Run("a node lags", func(t *testing.T) {
		s := simulate(t, 1, shortPlan, 50)
		s.run(10*time.Minute - testRound)
		s.Now = s.Now.Add(testRound)
		s.record(report{shares: map[string]int{"a": 10, "b": 0}}, testRound)
		s.expect(admin.RolloutHeld, 10, "0% on node b")
	})
	t.Run("all nodes were down", func(t *testing.T) {
		s := simulate(t, 1, shortPlan, 50)
		s.run(5 * time.Minute)
		s.Now = s.Now.Add(day)
		s.run(time.Minute)
		s.expect(admin.RolloutRunning, 10, "")
	})
}

// Actors are the cure for a slow direct path, which must not count as a lasting outage.
func TestSlowDirectPathDoesNotHold(t *testing.T) {
	s := simulate(t, 1, shortPlan, 30)
	s.fault = func(c *change) {
		if !c.byActor {
			c.ms *= 10
		}
	}
	s.run(30 * time.Minute)
	s.expect(admin.RolloutDone, 100, "")
}

func TestPauseStopsOnlyTheClock(t *testing.T) {
	s := simulate(t, 1, shortPlan, 30)
	s.plan.State = admin.RolloutPaused
	s.run(20 * time.Minute)
	s.expect(admin.RolloutPaused, 10, "")
	s.sometimes(1, true, fail)
	s.run(2 * time.Minute)
	s.expect(admin.RolloutRolledBack, 0, "failed")
}

func TestCrashAndNewDuplicateRollBackAtOnce(t *testing.T) {
	s := simulate(t, 1, shortPlan, 0)
	s.record(report{node: "b", crashes: 1}, testRound)
	s.expect(admin.RolloutRolledBack, 0, "crashed on node b")

	s = simulate(t, 1, shortPlan, 30)
	old := persistence.DuplicateEpoch{Convo: "aa", Epoch: 3}
	s.recordDuplicates([]persistence.DuplicateEpoch{old}, s.Now, "")
	s.reach(50)
	s.recordDuplicates([]persistence.DuplicateEpoch{{Convo: "bb", Epoch: 7, New: true}, old}, s.Now, "")
	s.expect(admin.RolloutRolledBack, 0, "bb has a new duplicate epoch: 7")
	if got := s.view().DuplicateEpochs; len(got) != 2 || !slices.Contains(got, old) {
		t.Errorf("got the duplicates %v, want both once", got)
	}
}

func TestGrowingNumberOfActorsHolds(t *testing.T) {
	s := simulate(t, 1, "50:48h", 1)
	hour := func() {
		s.Now, s.plan.Served = s.Now.Add(time.Hour-time.Minute), s.plan.Served+time.Hour-time.Minute
		s.run(time.Minute)
	}
	for range 50 {
		s.actors += s.actors / 50
		hour()
	}
	s.expect(admin.RolloutHeld, 50, `"stable actors" is missed`)
	for range 24 {
		hour()
	}
	s.expect(admin.RolloutDone, 50, "")
}

// expectNoRollback runs noisy traffic on paths that are equally good, and rarely fail.
func expectNoRollback(t *testing.T, d time.Duration) {
	for _, rate := range []float64{1, 10} {
		atEachStep(t, fmt.Sprint(rate, " changes a second"), rate, func(s *simulation, percent int) {
			s.t.Parallel()
			s.plan.State, s.noisy = admin.RolloutPaused, true
			s.sometimes(maxErrorShare, false, fail)
			s.run(d)
			s.expect(admin.RolloutPaused, percent, "")
		})
	}
}

func TestNoiseDoesNotRollBack(t *testing.T) { expectNoRollback(t, time.Hour) }

func TestAWeekOfNoiseDoesNotRollBack(t *testing.T) {
	tier.Long(t, "judges 360,000 rounds")
	expectNoRollback(t, 7*day)
}

func TestViewHasTheFiguresOfAStepThatHasOnlyAnOutage(t *testing.T) {
	atEachStep(t, "all slow", 30, func(s *simulation, percent int) {
		s.sometimes(1, false, delay(300))
		s.run(time.Minute)
		if v := s.view(); v.State != admin.RolloutHeld || v.Actors.P95 < 300 {
			s.t.Errorf("at %d%%: %s, with %+v", percent, v.State, v.Actors)
		}
	})
}
