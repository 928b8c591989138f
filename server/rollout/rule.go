package rollout

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"catbird/router/admin"
)

// The criteria that a step must meet.
const (
	minChanges    = 1000 // on each path
	maxErrorShare = 1e-4
	maxP95        = 50 // ms
	// The actors' P95 is no worse than the direct path's if it is within this factor of it, or within this many ms.
	p95Factor, p95Slack = 1.1, 1
	// From the age of stableAfter, the number of actors must be within this factor of that of a day before, or within
	// this many actors. Before that, it grows until the first idle actors end.
	stableFactor, stableSlack = 1.25, 10
	day, stableAfter          = 24 * time.Hour, 2 * day
)

// The rule for a rollback. Changes are not independent: a pause delays all of one moment, and a busy conversation
// produces many alike. A test on single changes would therefore take noise for evidence, so the difference must also
// last, and must be spread over conversations.
const (
	// The actors must be worse in worseRounds of the last recentRounds.
	worseRounds, recentRounds = 6, 9
	// A round lasts until it has minRound changes, and some on each path.
	minRound = 10
	// Worse means clearFactor times the direct path's share of failed or of slow changes. Slow means clearFactor times
	// the direct path's P95, and at least clearSlack ms more.
	clearFactor, clearSlack = 2, 10
	// At 100%, actors must also have probeFactor times the test writes' share.
	probeFactor = 10
	// maxChance bounds the probability that actors just at those limits look as bad as they do. For actors that
	// are as good as the direct path, it is smaller by orders of magnitude, so that 60,000 looks a week are safe.
	maxChance = 1e-6
)

// An outage is a round in which the direct path fails for outageErrors of its changes, or has at least outageSlow
// changes above maxP95 and is unusually slow.
const outageErrors, outageSlow = .01, 5

// The names of the criteria.
const (
	duplicateEpochs = "duplicate_epochs"
	errorRate       = "errors"
	latency         = "latency"
	crashes         = "crashes"
	stableActors    = "stable_actors"
)

// divergence returns the Kullback-Leibler divergence of a share from a lower one, and 0 from a higher one. By the
// Chernoff bound, n trials with the probability expected reach that share with a chance below exp(-n * divergence).
func divergence(share, expected float64) float64 {
	if !(share > expected) {
		return 0
	}
	d := share * math.Log(share/expected)
	if share < 1 {
		d += (1 - share) * math.Log((1-share)/(1-expected))
	}
	return d
}

// symptom is a way for a change to go wrong.
type symptom struct {
	criterion string
	count     func(counts) float64
	allowed   float64 // the share of changes that may have it in any case
}

func (s symptom) share(c counts) float64 { return c.share(s.count(c)) }

// isWorse compares the shares as they were measured.
func (s symptom) isWorse(actors, direct counts) bool {
	return s.share(actors) > max(s.allowed, clearFactor*s.share(direct))
}

// isSignificant reports whether chance explains neither the excess over the allowed share, nor that so many of the
// changes with the symptom were the actors'.
func (s symptom) isSignificant(actors, direct counts) bool {
	own, all, n := s.count(actors), s.count(actors)+s.count(direct), actors.total()
	expected := clearFactor * n / (clearFactor*n + direct.total())
	return min(n*divergence(own/n, s.allowed), all*divergence(own/all, expected)) > -math.Log(maxChance)
}

// compareRecent judges the recent rounds. failed is the criterion that the actors have clearly failed, or "".
// suspect is true if they were worse in the latest round.
//
// At 100%, actors are compared with the direct path of the step before. The direct path of a round then consists of test
// writes, which are few, and only show whether the database is to blame.
func (p *plan) compareRecent() (failed, reason string, suspect bool) {
	if len(p.Recent) == 0 {
		return "", "", false
	}
	var direct counts
	for _, r := range p.Recent {
		direct.add(r.Direct)
	}
	var probes counts
	slowShare, control := .05, func(r paths) counts { return r.Direct }
	if p.percent() == 100 {
		probes, direct = direct, sum(direct, p.Total.Direct)
		slowShare, control = .1, func(paths) counts { return direct } // test writes could miss a smaller share
	}
	usual := direct.p95()
	for _, s := range []symptom{
		{errorRate, counts.failed, maxErrorShare},
		{latency, func(c counts) float64 { return c.slowerThan(max(clearFactor*usual, usual+clearSlack)) }, slowShare},
	} {
		if latest := p.Recent[len(p.Recent)-1]; !s.isWorse(latest.actors(), control(latest)) {
			continue
		}
		suspect = true
		var recent paths
		rounds, groups := 0, 0
		for _, r := range p.Recent {
			if recent.add(r); s.isWorse(r.actors(), control(r)) {
				rounds++
			}
		}
		for _, g := range recent.Groups { // most of those with changes must be worse
			if s.isWorse(g, direct) {
				groups++
			} else if g.total() > 0 {
				groups--
			}
		}
		switch actors := recent.actors(); {
		case rounds < worseRounds, groups <= 0, !s.isSignificant(actors, direct), s.share(actors) < probeFactor*s.share(probes):
		case s.criterion == errorRate:
			return errorRate, fmt.Sprintf("Actors failed more often: %s of the changes, against %s on the direct path.", errorText(actors), errorText(direct)), true
		default:
			return latency, fmt.Sprintf("Actors were slower: a P95 of %s, against %s on the direct path.", p95Text(actors), p95Text(direct)), true
		}
	}
	return "", "", suspect
}

// isSlowOutage reports whether both paths are slow in a round, and the direct path is not always so.
func (p *plan) isSlowOutage(r paths) bool {
	slow := symptom{latency, func(c counts) float64 { return c.slowerThan(maxP95) }, .05}
	return r.actors().p95() > maxP95 && slow.count(r.Direct) >= outageSlow && slow.isWorse(r.Direct, p.Total.Direct)
}

// criteria judges the whole step.
func (p *plan) criteria() []admin.Criterion {
	actors, direct := p.Total.actors(), p.Total.Direct
	enough := min(actors.total(), direct.total()) >= minChanges
	verdict := func(known, met bool) string {
		switch {
		case !known:
			return admin.CriterionUnknown
		case met:
			return admin.CriterionMet
		default:
			return admin.CriterionMissed
		}
	}
	now, before := p.activeActors(), p.actorsADayAgo()
	stable := admin.Criterion{Name: stableActors, Goal: "judged after two days", Actors: strconv.Itoa(now), Verdict: admin.CriterionUnknown}
	if before >= 0 {
		low, high := float64(min(now, before)), float64(max(now, before))
		stable.Goal, stable.Verdict = fmt.Sprintf("about %d, as a day ago", before), verdict(true, high <= max(low*stableFactor, low+stableSlack))
	}
	checked := p.Checked.After(p.StepStarted) && p.Updated.Sub(p.Checked) < 2*checkOverlap
	limit := min(maxP95, max(direct.p95()*p95Factor, direct.p95()+p95Slack))
	return []admin.Criterion{
		{Name: "changes", Goal: fmt.Sprint("at least ", minChanges), Actors: fmt.Sprintf("%.0f", actors.total()), Direct: fmt.Sprintf("%.0f", direct.total()), Verdict: verdict(enough, true)},
		{Name: errorRate, Goal: "under 0.01%", Actors: errorText(actors), Direct: errorText(direct), Verdict: verdict(enough, actors.share(actors.Errors) < maxErrorShare)},
		{Name: latency, Goal: "P95 under 50 ms, no worse", Actors: p95Text(actors), Direct: p95Text(direct), Verdict: verdict(enough, actors.p95() <= limit)},
		{Name: duplicateEpochs, Goal: "none new", Actors: strconv.Itoa(p.newDuplicates()), Verdict: verdict(checked, p.newDuplicates() == 0)},
		{Name: crashes, Goal: "none", Actors: strconv.FormatInt(p.Crashes, 10), Verdict: verdict(true, p.Crashes == 0)},
		stable,
	}
}

func errorText(c counts) string {
	if c.total() == 0 {
		return ""
	}
	return fmt.Sprintf("%.3f%%", 100*c.share(c.Errors))
}

func p95Text(c counts) string {
	if c.total() == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f ms", c.p95())
}
