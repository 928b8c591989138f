package persistence

import "context"

// Summaries answer with one read what would otherwise take a device many.
type Summaries interface {
	// DeviceSummary returns what a device of did has to look at after it has connected.
	DeviceSummary(ctx context.Context, did, device string) (DeviceSummary, error)
	// Outdated reports for each notification whether the caller has since read, muted or left its conversation,
	// or its message is gone. One of an unanswered invitation needs no message.
	Outdated(ctx context.Context, caller string, shown []Shown) ([]bool, error)
}

// DeviceSummary says which of an account's lists may have entries. The others are empty.
type DeviceSummary struct {
	HistoryRequests, Welcomes, Blocks, Backups bool
	// Links covers ListLinks and OwnRequests.
	Links bool
	// PushKey is the server's public key, or nil if it has none yet.
	PushKey []byte
	// Push has no DID and no Device. Its Endpoint is "" if the device has no subscription.
	Push PushSubscription
	// EndedPush is the [EndpointHash] of the last subscription that a push service has ended.
	EndedPush []byte
}

// Shown is a notification on a device's screen.
type Shown struct {
	Convo string
	Seq   int64
}
