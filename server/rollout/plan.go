package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"catbird/persistence"
	"catbird/router/admin"
)

const (
	// A step has pointsPerStep points in the history, and at least one an hour.
	pointsPerStep, maxPoints = 24, 48
	maxDuplicates            = 10
	// checkOverlap is how far a search for duplicate epochs reaches back before the last one, for commits that were
	// still being stored, and for nodes whose clocks are behind.
	checkOverlap = time.Minute
)

// plan is the stored progress of a rollout. Its times are those of the database.
type plan struct {
	State  string              `json:"state"` // never RolloutHeld, which is RolloutRunning with a Reason
	Reason string              `json:"reason,omitempty"`
	Failed string              `json:"failed,omitempty"` // the criterion that has caused the rollback
	Steps  []admin.RolloutStep `json:"steps"`
	Step   int                 `json:"step"` // an index

	Started     time.Time     `json:"started"`
	StepStarted time.Time     `json:"stepStarted"`
	Updated     time.Time     `json:"updated"` // after a rollback, the time that identifies it
	Served      time.Duration `json:"served"`  // the time of the step that counts

	Open   sample               `json:"open"`   // the current round
	Recent []paths              `json:"recent"` // the last rounds, except those in which the direct path failed
	Total  paths                `json:"total"`  // the step without its outages. At 100%, Direct is that of the step before
	Point  paths                `json:"point"`  // since the last of Points
	Points []admin.RolloutPoint `json:"points"`
	Outage int                  `json:"outage,omitempty"` // rounds until an outage counts as over

	Actors     map[string]int               `json:"actors"` // by node
	Crashes    int64                        `json:"crashes,omitempty"`
	Duplicates []persistence.DuplicateEpoch `json:"duplicates,omitempty"`
	Checked    time.Time                    `json:"checked,omitzero"` // the start of the last search for duplicate epochs
	Cursor     string                       `json:"cursor,omitempty"` // where the next search continues
}

// sample is what nodes have measured.
type sample struct {
	paths
	// Outage is true if a node could not use the database.
	Outage bool `json:"outage,omitempty"`
}

func (s *sample) add(other sample) {
	s.paths.add(other.paths)
	s.Outage = s.Outage || other.Outage
}

// report is a node's sample with what else the node sees.
type report struct {
	sample
	node    string
	actors  int
	crashes int64
	shares  map[string]int // the share of each member; 0 if its actors are off
}

func (p *plan) isActive() bool {
	return p.State == admin.RolloutRunning || p.State == admin.RolloutPaused
}

func (p *plan) percent() int { return p.Steps[p.Step].Percent }

func (p *plan) length() time.Duration {
	return time.Duration(p.Steps[p.Step].Seconds * float64(time.Second))
}

// start begins a plan, and ends a rollback.
func (s *state) start(steps []admin.RolloutStep) {
	s.plan = plan{State: admin.RolloutRunning, Steps: steps, Started: s.Now, StepStarted: s.Now, Updated: s.Now, Actors: map[string]int{}}
	s.Rollback = time.Time{}
	s.setPercent(s.plan.percent())
}

// advance begins the next step, or ends the plan after the last.
func (s *state) advance() {
	p := &s.plan
	if p.Reason = ""; p.Step == len(p.Steps)-1 {
		p.State = admin.RolloutDone
		return
	}
	p.Step++
	p.StepStarted, p.Served, p.Total = s.Now, 0, paths{Direct: p.Total.Direct}
	if p.percent() < 100 {
		p.Total = paths{}
	} else {
		p.Recent = nil // their direct path would count as test writes
	}
	s.setPercent(p.percent())
}

// abort ends an active plan, and leaves the share as it is.
func (s *state) abort(reason string) {
	if s.plan.isActive() {
		s.plan.State, s.plan.Reason = admin.RolloutAborted, reason
	}
}

func (s *state) rollBack(criterion, reason string) {
	p := &s.plan
	p.State, p.Failed, p.Reason, p.Updated, s.Rollback = admin.RolloutRolledBack, criterion, reason, s.Now, s.Now
}

// record adds a node's report to an active plan, and makes the decision that is due. A round ends with the first report
// after each multiple of round.
func (s *state) record(r report, round time.Duration) {
	p := &s.plan
	p.Open.add(r.sample)
	p.Crashes += r.crashes
	p.Actors[r.node] = r.actors
	maps.DeleteFunc(p.Actors, func(node string, _ int) bool { _, isMember := r.shares[node]; return !isMember })
	elapsed, isRoundOver := min(max(s.Now.Sub(p.Updated), 0), round), !s.Now.Truncate(round).Equal(p.Updated.Truncate(round))
	p.Updated = s.Now
	if actors, direct := p.Open.actors().total(), p.Open.Direct.total(); isRoundOver && (p.Open.Outage || min(actors, direct) > 0 && actors+direct >= minRound) {
		p.endRound()
	}
	failed, reason, suspect := p.compareRecent()
	if p.Crashes > 0 {
		failed, reason = crashes, fmt.Sprintf(`An actor has crashed on node %s. Its log has the stack, under "Actor crashed".`, r.node)
	}
	if failed != "" {
		s.rollBack(failed, reason)
		return
	}
	if p.Reason = p.disturbance(r.shares); p.Reason != "" || p.State == admin.RolloutPaused {
		if s.Now.Sub(p.StepStarted) < round && p.Outage == 0 {
			p.Reason = "" // the other nodes are still reading the new share
		}
		return
	}
	if p.Served += elapsed; p.Served < p.length() {
		return
	}
	if p.Reason = p.obstacle(suspect); p.Reason == "" {
		s.advance()
	}
}

func (p *plan) endRound() {
	r, failing := p.Open.paths, p.Open.Outage || p.Open.Direct.share(p.Open.Direct.Errors) >= outageErrors
	p.Open, p.Outage = sample{}, max(p.Outage-1, 0)
	if failing || p.isSlowOutage(r) {
		p.Outage = 2 // actors need longer to recover, so the next round does not count either
	}
	if !failing {
		p.Recent = last(append(p.Recent, r), recentRounds)
	} else if p.percent() == 100 {
		p.Recent = nil // the test writes of those rounds may have missed the same fault
	}
	if p.percent() == 100 {
		r.Direct = counts{} // test writes
	}
	if p.Outage == 0 {
		p.Total.add(r)
	}
	p.Point.add(r)
	if n := len(p.Points); n == 0 || p.Updated.Sub(p.Points[n-1].At) >= min(p.length()/pointsPerStep, time.Hour) {
		p.Points = last(append(p.Points, admin.RolloutPoint{
			At: p.Updated, Percent: p.percent(), ActorsP95: p.Point.actors().p95(), DirectP95: p.Point.Direct.p95(), Actors: p.activeActors(),
		}), maxPoints)
		p.Point = paths{}
	}
}

func last[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

// disturbance says why the time does not count now, or returns "".
func (p *plan) disturbance(shares map[string]int) string {
	for _, node := range slices.Sorted(maps.Keys(shares)) {
		if shares[node] != p.percent() {
			return fmt.Sprintf("Actors serve %d%% on node %s. If that lasts, check its flags, its version and ENABLE_ACTOR_SYSTEM.", shares[node], node)
		}
	}
	if p.Outage > 0 {
		return "An outage stops the clock: the database is down, the direct path fails, or both paths have a P95 above 50 ms."
	}
	return ""
}

// obstacle says why a step that has lasted long enough cannot end, or returns "".
func (p *plan) obstacle(suspect bool) string {
	for i, c := range p.criteria() {
		switch name := strings.ReplaceAll(c.Name, "_", " "); {
		case c.Verdict == admin.CriterionMet:
		case c.Verdict == admin.CriterionUnknown && c.Name == stableActors: // a step may be too short to judge it
		case i == 0:
			return fmt.Sprintf("There is too little traffic to tell: each path needs %s changes, actors have %s, and the direct path has %s.", c.Goal, c.Actors, c.Direct)
		case c.Verdict == admin.CriterionUnknown:
			return "The check for " + name + " has not run yet."
		default:
			return fmt.Sprintf("The criterion %q is missed: actors have %s, and the goal is %q.", name, c.Actors, c.Goal)
		}
	}
	if suspect {
		return "Actors were worse than the direct path in the last seconds."
	}
	return ""
}

// recordDuplicates adds the result of a search that has begun at the time at.
func (s *state) recordDuplicates(found []persistence.DuplicateEpoch, at time.Time, cursor string) {
	p := &s.plan
	p.Checked, p.Cursor = at, cursor
	for _, d := range slices.Backward(found) {
		if !slices.Contains(p.Duplicates, d) {
			p.Duplicates = last(append(p.Duplicates, d), maxDuplicates)
		}
	}
	if len(found) > 0 && found[0].New {
		s.rollBack(duplicateEpochs, fmt.Sprintf("Conversation %s has a new duplicate epoch: %d.", found[0].Convo, found[0].Epoch))
	}
}

func (p *plan) newDuplicates() (n int) {
	for _, d := range p.Duplicates {
		if d.New {
			n++
		}
	}
	return n
}

func (p *plan) activeActors() (n int) {
	for _, count := range p.Actors {
		n += count
	}
	return n
}

// actorsADayAgo returns -1 if the step is too young.
func (p *plan) actorsADayAgo() int {
	for _, point := range slices.Backward(p.Points) {
		if p.Updated.Sub(p.StepStarted) >= stableAfter && p.Updated.Sub(point.At) >= day {
			return point.Actors
		}
	}
	return -1
}

// recentTotal returns the sum of the recent rounds. At 100%, the direct path is that of the step before.
func (p *plan) recentTotal() (total paths) {
	for _, r := range p.Recent {
		total.add(r)
	}
	if p.percent() == 100 {
		total.Direct = p.Total.Direct
	}
	return total
}

// view returns the state for operators.
func (s *state) view() admin.Rollout {
	p := new(s.plan)
	if p.Failed == errorRate || p.Failed == latency || p.Total.actors().total() == 0 && p.Outage > 0 {
		p.Total = p.recentTotal() // the step's total has little or nothing of these rounds
	}
	v := admin.Rollout{State: p.State, Reason: p.Reason, Steps: p.Steps, DuplicateEpochs: p.Duplicates, History: p.Points}
	if !s.Rollback.IsZero() {
		v.Percent = new(0)
	} else if s.Percent > 0 {
		v.Percent = new(s.Percent)
	}
	if p.State == "" {
		v.State = admin.RolloutNone
		return v
	}
	if p.State == admin.RolloutRunning && p.Reason != "" {
		v.State = admin.RolloutHeld
	}
	describe := func(c counts) admin.RolloutPath {
		return admin.RolloutPath{Changes: c.total(), Errors: c.Errors, P95: c.p95()}
	}
	v.Step, v.Criteria, v.Actors, v.Direct = p.Step+1, p.criteria(), describe(p.Total.actors()), describe(p.Total.Direct)
	if p.isActive() {
		v.SecondsLeft = max(p.length()-p.Served, 0).Seconds()
	}
	for i := range v.Criteria { // the last minute can fail a criterion that the step as a whole meets
		if v.Criteria[i].Name == p.Failed {
			v.Criteria[i].Verdict = admin.CriterionMissed
		}
	}
	return v
}
