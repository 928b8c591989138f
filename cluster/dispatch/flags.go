package dispatch

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
)

// Flags control which conversations are served by actors.
type Flags struct {
	// ActorSystem turns actors on.
	ActorSystem bool `json:"actorSystem"`
	// RolloutPercent is the share of conversations that actors serve, 0 to 100. A hash of
	// the id selects them, so that every node selects the same ones.
	RolloutPercent int `json:"rolloutPercent"`
}

// Validate checks the percentage.
func (f Flags) Validate() error {
	if f.RolloutPercent < 0 || f.RolloutPercent > 100 {
		return errors.New("rolloutPercent must be 0 to 100")
	}
	return nil
}

// Covers reports whether actors serve convo.
func (f Flags) Covers(convo string) bool {
	if !f.ActorSystem || f.RolloutPercent == 0 {
		return false
	}
	if f.RolloutPercent == 100 {
		return true
	}
	h := fnv.New32a()
	h.Write([]byte(convo))
	// The low bits of FNV are badly distributed if only the last characters of the ids
	// differ.
	sum := h.Sum32()
	return int((sum^sum>>16)%100) < f.RolloutPercent
}

// Flags returns the current flags.
func (d *Dispatcher) Flags() Flags { return *d.flags.Load() }

// SetFlags sets the flags for all further requests. It releases the conversations that
// actors no longer serve and returns when that is done, or with an error if ctx is done first. The
// flags are set in both cases.
func (d *Dispatcher) SetFlags(ctx context.Context, f Flags) error {
	if err := f.Validate(); err != nil {
		return err
	}
	old := d.flags.Swap(&f)
	if *old == f {
		return nil
	}
	d.metrics.flagChanges.Inc()
	d.log.Info("flags changed", "actor_system", f.ActorSystem, "rollout_percent", f.RolloutPercent)
	if err := d.actors.ReleaseWhere(ctx, func(convo string) bool { return !d.UsesActor(convo) }); err != nil {
		return fmt.Errorf("releasing conversations: %w", err)
	}
	return nil
}
