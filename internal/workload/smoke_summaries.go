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
	if err = cmp.Or(err, outdatedErr); errors.Is(err, errMissingToken) { // older token files lack these two methods
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return cmp.Or(err, checkEqual("bob has a device", len(state.GetDevices.Devices) > 0, true), checkEqual("outdated notifications", len(outdated), 1))
}

func (s *script) readUpdates(ctx context.Context) error {
	updates, err := s.bob.GetUpdates(ctx, catbird.GetUpdates{Known: []catbird.KnownConvo{{ConvoID: "0", LastSeq: 1}}})
	if errors.Is(err, errMissingToken) { // older token files lack it
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return cmp.Or(err, checkEqual("unlisted conversations", len(updates.Unlisted), 1), checkEqual("the state of bob's device", updates.DeviceState != nil, true))
}
