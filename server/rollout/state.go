package rollout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"catbird/internal/ctxwait"
	"catbird/persistence"
	"catbird/router/admin"
)

// storeTimeout bounds a read or a change of the share.
const storeTimeout = 3 * time.Second

// errUnchanged ends an update without a write.
var errUnchanged = errors.New("nothing to store")

// state is the stored share with its decoded plan.
type state struct {
	persistence.Share
	plan plan // zero if no plan has ever started
}

// setPercent makes all nodes apply a share. SetAt rises even if the clock has gone back.
func (s *state) setPercent(percent int) {
	s.Percent, s.SetAt = percent, s.Now.Add(max(0, s.SetAt.Sub(s.Now)+time.Microsecond))
}

func (k *Keeper) load(ctx context.Context) (s state, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if s.Share, err = k.cfg.Store.Share(ctx, k.cfg.Node); err != nil || s.Plan == "" {
		return s, err
	}
	if err := json.Unmarshal([]byte(s.Plan), &s.plan); err != nil {
		return s, fmt.Errorf("decoding the plan in catbird_rollout: %w", err)
	}
	// An operator's rollback does not write the plan.
	if !s.Rollback.IsZero() {
		s.abort("An operator has turned actors off.")
	}
	if s.plan.State == admin.RolloutRolledBack && !s.Rollback.Equal(s.plan.Updated) {
		s.plan.State = admin.RolloutAborted
	}
	return s, nil
}

// update stores a change of the state. It repeats the change if another node was faster.
func (k *Keeper) update(ctx context.Context, change func(*state) error) (state, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	for {
		s, err := k.load(ctx)
		if err != nil {
			return s, err
		}
		old := s.Share
		if err := change(&s); err != nil {
			return s, err
		}
		if s.plan.State != "" {
			encoded, err := json.Marshal(s.plan)
			if err != nil {
				return s, err
			}
			s.Plan = string(encoded)
		}
		if swapped, err := k.cfg.Store.SwapShare(ctx, old, s.Share); err != nil || swapped {
			return s, err
		}
		ctxwait.Sleep(ctx, rand.N(storeTimeout/20))
	}
}
