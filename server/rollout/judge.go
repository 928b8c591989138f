package rollout

import (
	"context"
	"errors"
	"hash/crc32"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/persistence"
	"catbird/router/admin"
)

const (
	// probesPerReport is how many test writes a node makes for each report, at 100%.
	probesPerReport = 5
	// checkPage is how many idle conversations each search for duplicate epochs reads.
	checkPage = 1000
)

// JudgeConfig configures a Judge. All fields are required.
type JudgeConfig struct {
	// Interval is the time between two reports of a node, and half a round.
	Interval time.Duration
	// Actors returns the number of the node's actors, and how many have crashed since it started.
	Actors func() (active int, crashed int64)
	// Shares returns the share that each member serves with actors.
	Shares func() map[string]int
	// Probe makes a small write to the database.
	Probe func(context.Context) error
	// Alert sends a text to the operator.
	Alert      func(context.Context, string) error
	Registerer prometheus.Registerer
}

// Judge measures a node during a plan, and moves the plan on. Its methods are safe for concurrent use, but Step and
// Report must not overlap.
type Judge struct {
	cfg    JudgeConfig
	keeper *Keeper

	mu       sync.Mutex
	measured sample // not reported yet
	crashed  int64  // the crashes that are reported, or happened without a plan

	reported time.Time
}

// NewJudge returns a Judge for the node of k.
func NewJudge(k *Keeper, cfg JudgeConfig) *Judge {
	for _, criterion := range []string{crashes, duplicateEpochs, errorRate, latency} {
		cfg.Registerer.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "actor_rollout_failed", Help: "1 while actors are off because they have failed this criterion of a rollout.",
			ConstLabels: prometheus.Labels{"criterion": criterion},
		}, func() float64 {
			if p := &k.stored.Load().plan; p.State == admin.RolloutRolledBack && p.Failed == criterion {
				return 1
			}
			return 0
		}))
	}
	return &Judge{cfg: cfg, keeper: k}
}

// IsActive reports whether a plan is running or paused. It does not block.
func (j *Judge) IsActive() bool { return j.keeper.stored.Load().plan.isActive() }

// Observe counts a change of a conversation. It does not block.
func (j *Judge) Observe(convo string, byActor bool, took time.Duration, failed bool) {
	if !j.IsActive() {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	c := &j.measured.Direct
	if byActor {
		c = &j.measured.Groups[crc32.ChecksumIEEE([]byte(convo))%uint32(len(j.measured.Groups))]
	}
	c.observe(took, failed)
}

// HasWork reports whether Step must run. Without a plan it discards the measurements, so that the next plan starts
// without them.
func (j *Judge) HasWork() bool {
	_, crashed := j.cfg.Actors()
	if j.IsActive() {
		return true
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.measured, j.crashed = sample{}, crashed
	return false
}

// Step reports once in each interval. At 100%, no change takes the direct path, so Step also makes test writes, which
// show whether the database is to blame for slow or failed changes.
func (j *Judge) Step(ctx context.Context) (pause time.Duration, err error) {
	if j.keeper.stored.Load().Percent == 100 {
		limited, cancel := context.WithTimeout(ctx, storeTimeout)
		began, failure := time.Now(), j.cfg.Probe(limited)
		if cancel(); ctx.Err() == nil {
			j.Observe("", false, time.Since(began), failure != nil)
		}
	}
	if time.Since(j.reported) >= j.cfg.Interval {
		j.reported, err = time.Now(), j.Report(ctx)
	}
	return j.cfg.Interval / probesPerReport, err
}

// Report adds the node's measurements to the plan. If that fails, they stay for the next call.
func (j *Judge) Report(ctx context.Context) error {
	if !j.HasWork() {
		return nil
	}
	active, crashed := j.cfg.Actors()
	j.mu.Lock()
	r := report{sample: j.measured, node: j.keeper.cfg.Node, actors: active, crashes: crashed - j.crashed, shares: j.cfg.Shares()}
	j.measured = sample{}
	j.mu.Unlock()
	err := j.decide(ctx, j.keeper.stored.Load().plan.Started, func(s *state) { s.record(r, 2*j.cfg.Interval) })
	j.mu.Lock()
	defer j.mu.Unlock()
	if err == nil {
		j.crashed = crashed
	} else {
		r.Outage = r.Outage || ctx.Err() == nil
		j.measured.add(r.sample)
	}
	return err
}

// FindDuplicates searches the recently active conversations for duplicate epochs, and a page of the others.
func (j *Judge) FindDuplicates(ctx context.Context) error {
	s, err := j.keeper.load(ctx)
	if err != nil || !s.plan.isActive() {
		return err
	}
	q := persistence.DuplicatesQuery{NewSince: s.plan.Started, ActiveSince: s.plan.Started, After: s.plan.Cursor, Limit: checkPage}
	if !s.plan.Checked.IsZero() {
		q.ActiveSince = s.plan.Checked.Add(-checkOverlap)
	}
	found, next, err := j.keeper.cfg.Store.DuplicateEpochs(ctx, q)
	if err != nil {
		return err
	}
	return j.decide(ctx, s.plan.Started, func(current *state) { current.recordDuplicates(found, s.Now, next) })
}

// decide changes the plan that has started at the given time, if that is still active. It applies the result to this
// node, and fails only if the change is not stored.
func (j *Judge) decide(ctx context.Context, started time.Time, change func(*state)) error {
	k := j.keeper
	s, err := k.update(ctx, func(s *state) error {
		if !s.plan.isActive() || !s.plan.Started.Equal(started) {
			return errUnchanged
		}
		change(s)
		return nil
	})
	if err != nil && !errors.Is(err, errUnchanged) {
		return err
	}
	k.report(k.Sync(ctx))
	if err == nil && s.plan.State == admin.RolloutRolledBack {
		if err := j.cfg.Alert(ctx, "The rollout has turned actors off. "+s.plan.Reason); err != nil {
			k.cfg.Logger.Warn("the alert about the rollout was not sent", "error", err)
		}
	}
	return nil
}
