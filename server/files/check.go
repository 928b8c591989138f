package files

import (
	"cmp"
	"context"
	"errors"
	"time"

	"catbird/persistence/blob"
)

// Waits are counted in rounds of Step and not in time, so that an outage or a frozen process does not shorten them.
const (
	// DefaultInterval is the default of [Config.Interval].
	DefaultInterval = 15 * time.Second
	// renewRounds is how often the owner raises the counter, and how often a node probes the bucket.
	renewRounds = 4
	// quietRounds is how long the marker must be unchanged before a restarted database resumes.
	quietRounds = 3 * renewRounds
	// takeRounds is how long a takeover watches the bucket: longer than a running owner is ever silent.
	takeRounds   = renewRounds + 2
	checkTimeout = 2 * time.Minute
	// RoundTimeout limits [Guard.Step], which may have to wait for another check.
	RoundTimeout = 2 * checkTimeout
)

// occasion is why a check runs.
type occasion int

const (
	round occasion = iota
	beforeWrite
	beforeDelete
)

// history is what a Guard remembers of earlier checks.
type history struct {
	marker    marker // as last read
	unchanged int    // successful rounds in a row that have read this marker
	busy      bool   // another database wrote this marker while this node was watching
	renewed   bool   // this node has written a marker

	sinceProbe int // rounds
	probed     bool
	features   *blob.Features // as last logged
	probeError error
	writeError error // of the latest attempt to write the marker

	comparison comparison
}

// Step does one round of checks, and returns the pause before the next. The database must be prepared.
func (g *Guard) Step(ctx context.Context) (time.Duration, error) {
	status, err := g.check(ctx, round)
	pause := g.interval
	if err != nil || status.State == Unusable {
		pause /= 5
	}
	if status.Failure != "" {
		err = errors.New(status.Failure)
	}
	return pause, err
}

// takeTurn waits until no other check runs. The caller calls done afterward.
func (g *Guard) takeTurn(ctx context.Context) (done func(), err error) {
	select {
	case g.turn <- struct{}{}:
		return func() { <-g.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// check compares the marker with the database, and publishes the result. A failure of the store is a result, too.
func (g *Guard) check(ctx context.Context, why occasion) (Status, error) {
	done, err := g.takeTurn(ctx)
	if err != nil {
		return Status{}, err
	}
	defer done()
	if g.excluded != nil && g.excluded() {
		g.history.unchanged = 0
		return Status{}, errExcluded
	}
	limited, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	h := &g.history
	status, marked, err := g.evaluate(limited, why)
	if err != nil {
		h.unchanged = 0
		if _, ok := errors.AsType[storeError](err); !ok || ctx.Err() != nil {
			return Status{}, err
		}
		status = Status{State: Unusable}
	}
	if status.State != Foreign && g.bucket != nil {
		err = cmp.Or(err, h.probeError, h.writeError)
	}
	if err != nil {
		status.Failure = describeFailure(err, g.bucket != nil)
	}
	g.publish(status, marked, err)
	return status, nil
}

func (g *Guard) evaluate(ctx context.Context, why occasion) (status Status, marked bool, err error) {
	v, err := g.read(ctx)
	if err != nil {
		return status, false, err
	}
	h := &g.history
	if why == round {
		h.comparison.rounds--
	}
	if !v.marked {
		return g.adopt(ctx, v, why)
	}
	status = v.decide(g.bucket != nil)
	if !v.marker.equal(h.marker) {
		h.busy = status.State != Owned && v.marker.Term == h.marker.Term && g.Status().State != Owned
		h.marker, h.unchanged = v.marker, 0
	} else if why == round {
		h.unchanged++
	}
	if status.State == Foreign {
		status.InUse = h.busy && h.unchanged < takeRounds
		status, err = g.contest(ctx, v, status, why)
	} else {
		status, err = g.maintain(ctx, v, status, why)
	}
	return status, true, err
}

// maintain keeps up the claim on a store that is Owned or Resuming.
func (g *Guard) maintain(ctx context.Context, v view, status Status, why occasion) (_ Status, err error) {
	if err := g.probe(ctx, why); err != nil {
		return status, err
	}
	if status.State == Owned {
		if v.objection, err = g.watch(ctx, v); err != nil {
			return status, err
		}
	}
	if why == round && g.mustRenew(v, status.State) {
		status.State, err = g.renew(ctx, &v, status.State)
	} else if why == round && status.State == Resuming {
		g.history.writeError = g.writeHeartbeat(ctx, v)
	}
	if status.HeldUntil = g.holdEnd(v.marker.Since); v.objection {
		status.State = Contested
	}
	return status, err
}

func (g *Guard) mustRenew(v view, state State) bool {
	h := &g.history
	switch {
	case state == Resuming:
		return h.unchanged >= quietRounds
	case !v.current():
		return true
	default: // the first renewal is early, in case the node never runs for long
		return g.bucket != nil && (!h.renewed || h.writeError != nil || h.unchanged >= renewRounds-1)
	}
}

// renew writes the marker of v again, and returns the new state. An owner that cannot write stays the owner, so that it
// can still delete in a full store.
func (g *Guard) renew(ctx context.Context, v *view, state State) (State, error) {
	// The probe may have taken long enough for a takeover, which this write must not undo.
	if now, err := g.read(ctx); err != nil || !now.marker.equal(v.marker) || now.instance != v.instance {
		return state, err
	}
	next := v.marker
	if state == Resuming {
		next = v.resumed(g.now())
	} else if c := &g.history.comparison; !v.objection && c.afterHold && c.term == next.Term {
		next.Adoption = nil
	}
	err := g.write(ctx, *v, next)
	if _, ok := errors.AsType[storeError](err); err != nil && !ok {
		return state, nil // the next round tries again
	}
	if g.history.writeError = err; err != nil {
		return state, nil //nolint:nilerr // check reports writeError
	}
	g.history.renewed, v.marker = true, next
	return Owned, nil
}

// probe writes, reads and deletes in a bucket: before its first use, every renewRounds, and in every round after
// a failure. It returns an error only if ctx is done.
func (g *Guard) probe(ctx context.Context, why occasion) error {
	h := &g.history
	if why == round {
		h.sinceProbe++
	}
	if g.bucket == nil || h.probed && (why != round || h.probeError == nil && h.sinceProbe < renewRounds) {
		return nil
	}
	err := g.bucket.Probe(ctx)
	if err != nil && ctx.Err() != nil {
		return inStore(err)
	}
	h.probed, h.sinceProbe, h.probeError = true, 0, err
	if features := g.bucket.Features(); err == nil && (h.features == nil || features != *h.features) {
		h.features = &features
		g.log.Info("bucket checked", "conditional_writes", features.Conditional, "checksums", features.Checksum)
	}
	return nil
}

// publish stores the result of a check, and logs what has changed.
func (g *Guard) publish(status Status, marked bool, failure error) {
	g.mu.Lock()
	old := g.status
	g.status, g.marked = status, marked
	g.mu.Unlock()
	if status.State == Owned && old.State != Owned && g.onOwned != nil {
		g.onOwned()
	}
	switch {
	case status.Failure == old.Failure:
	case status.Failure == "":
		g.log.Info("the store for files works again")
	case g.bucket != nil:
		g.log.Error("bucket not usable: check S3_BUCKET, S3_ENDPOINT, S3_REGION and the access key", "cause", status.Failure, "error", failure)
	default:
		g.log.Error("the directory for files is not usable", "error", failure)
	}
	switch {
	case status.State == old.State && status.Reason == old.Reason && status.InUse == old.InUse:
	case status.State == Foreign:
		g.log.Error("the store for files does not belong to this database: uploads are refused, and deletions wait", "reason", status.Reason,
			"cure", status.cure())
	case status.State == Contested:
		g.log.Error("deletions of files wait", "reason", hasRival, "cure", rivalCure)
	case status.State == Resuming:
		g.log.Info("the database has restarted: deletions of files wait until no other database uses the bucket", "wait", quietRounds*g.interval)
	case status.State == Owned && marked:
		g.log.Info("the store for files belongs to this database")
	}
}
