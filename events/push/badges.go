package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"catbird/persistence"
)

// BadgeReader reads totals; see [persistence.Alerts].
type BadgeReader func(ctx context.Context, dids []string) ([]persistence.Badge, error)

// Totals are badges by DID.
type Totals map[string]persistence.Badge

// Of returns nil if the badge is unknown.
func (t Totals) Of(did string) *int64 {
	if badge, ok := t[did]; ok {
		return &badge.Total
	}
	return nil
}

// Totals returns the badges of the accounts in batch. A notification matters more than its badge, so those
// that cannot be read within readPatience are missing.
func (read BadgeReader) Totals(ctx context.Context, batch []Notification) Totals {
	ctx, cancel := context.WithCancel(ctx) // see readQuickly
	defer cancel()
	defer time.AfterFunc(readPatience, cancel).Stop()
	totals := Totals{}
	for dids := range slices.Chunk(Accounts(batch), readBatch) {
		badges, err := read(ctx, dids)
		if err != nil {
			break
		}
		for _, b := range badges {
			totals[b.DID] = b
		}
	}
	return totals
}

// Accounts returns the DIDs in batch, each once.
func Accounts(batch []Notification) []string {
	dids := map[string]bool{}
	for _, n := range batch {
		dids[n.DID] = true
	}
	return slices.Collect(maps.Keys(dids))
}
