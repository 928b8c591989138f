package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
)

func (s *script) readSummaries(ctx context.Context) error {
	state, err := s.bob.GetDeviceState(ctx)
	outdated, outdatedErr := s.bob.GetOutdated(ctx, []catbird.Notification{{ConvoID: "catbirdctl-smoke", Seq: 1}})
	if err = cmp.Or(err, outdatedErr); errors.Is(err, errMissingToken) { // older token files lack them
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return cmp.Or(err, checkEqual("bob has a device", len(state.GetDevices.Devices) > 0, true), checkEqual("outdated notifications", len(outdated), 1))
}
