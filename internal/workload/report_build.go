package workload

import (
	"slices"
	"time"
)

// report returns the report of the run.
func (e *Engine) report(v Verification) *Report {
	cfg, r := &e.cfg, e.recorder
	out := &Report{
		Run: e.ledger.runID(), EndedEarly: e.early, Events: e.events.list(), EventsDropped: e.events.dropped,
		Settings: Settings{
			URLs: cfg.BaseURLs, Conversations: cfg.Conversations, Members: cfg.Members, Mix: cfg.Mix, Payload: cfg.Payload,
			MessageBytes: cfg.MessageBytes, Clients: cfg.Clients, RatePerSecond: cfg.Rate, DurationSeconds: cfg.Duration.Seconds(),
			TimeoutSeconds: cfg.Timeout.Seconds(), Seed: cfg.Seed, Chat: cfg.Chat,
		},
		Verification: v,
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	out.Started, out.Seconds, out.IntervalSeconds = r.start, r.last.Sub(r.start).Seconds(), r.interval.Seconds()
	out.Late, out.LatestMs, out.Skipped = r.late, millis(r.maxDelay), r.notStarted
	out.Requests, out.Repeated = r.requests, r.repeated
	out.Errors, out.AttemptErrors = r.errors.list(), r.attempts.list()
	d := r.deliveries
	out.Delivery = Delivery{Count: d.h.TotalCount(), P50: d.quantile(50), P99: d.quantile(99), Max: d.quantile(100)}
	out.Total = r.all.report("", out.Seconds)
	for _, op := range cfg.Mix.reportedOps(r.byOp) {
		out.Operations = append(out.Operations, r.byOp[op].report(op, out.Seconds))
	}
	for _, url := range cfg.BaseURLs {
		if n := r.nodes[url]; n != nil {
			out.Nodes = append(out.Nodes, *n)
		} else {
			out.Nodes = append(out.Nodes, NodeCount{URL: url})
		}
	}
	return out
}

func (m *measurement) report(op Op, seconds float64) OpReport {
	out := OpReport{
		Op: op, OK: m.ok, Conflicts: m.conflicts, Failed: m.failed, PerSecond: float64(m.ok) / max(seconds, 1e-9),
		P50: m.total.quantile(50), P90: m.total.quantile(90), P95: m.total.quantile(95), P99: m.total.quantile(99), P999: m.total.quantile(99.9),
		Max: m.total.quantile(100), Series: slices.Clone(m.series),
	}
	if n := m.ok + m.conflicts + m.failed; n > 0 {
		out.Mean = millis(m.sum / time.Duration(n))
	}
	return out
}
