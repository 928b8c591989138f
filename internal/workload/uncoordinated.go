package workload

import (
	"context"
	"math/rand/v2"
	"sync"

	catbird "catbird/clients/go"
)

// Shares of the requests of uncoordinated clients, in percent.
const (
	shareKeyless  = 20 // of the changes: no idempotency key, and so no retries
	shareTwice    = 4  // of the other changes: requested twice concurrently with the same key
	shareGuests   = 10 // of messages and reads: by a guest, who may not be a member
	shareOldEpoch = 10 // of the changes that name an epoch: the previous epoch
	shareExpected = 40 // of the commits: name the epoch that they expect
	shareEmpty    = 10 // of the membership changes: without a commit
	shareReread   = 40 // of all requests: followed by getEpoch
	maxRowsBack   = 12 // getMessages starts at most this far behind the end
)

func chance(rng *rand.Rand, n int) bool { return rng.IntN(100) < n }

// doUncoordinated runs an operation of Config.Uncoordinated. The founders of a conversation stay;
// an equal number of guests are added and removed at random, regardless of whether they are
// members.
func (e *Engine) doUncoordinated(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	founder, guest := c.Members[rng.IntN(len(c.Members))], c.guests[rng.IntN(len(c.guests))]
	switch o.Op {
	case GetMessages:
		e.readUncoordinated(ctx, rng, c, o, founder, guest)
	case UpdateRead:
		e.updateRead(ctx, rng, c, o)
	case GetEpoch, GetCommits, GetConvos:
		o.Op, o.DID = GetEpoch, founder
		if chance(rng, shareGuests) {
			o.DID = guest
		}
		o.Epoch, o.Err = c.ledger.readEpoch(ctx, e.client.As(o.DID))
	default:
		r := e.uncoordinatedRequest(rng, c, o.Op, founder, guest)
		_ = e.change(ctx, c, o, r) // the error is in o
	}
	if chance(rng, shareReread) { // a node that is behind would return an old epoch
		_, _ = c.ledger.readEpoch(ctx, e.client.As(founder))
	}
}

func (e *Engine) readUncoordinated(ctx context.Context, rng *rand.Rand, c *convo, o *Operation, founder, guest string) {
	if o.DID = founder; c.ledger.tracksUnread(founder) {
		o.DID = c.Members[0]
	}
	if chance(rng, shareGuests) {
		o.DID = guest
	}
	before := c.ledger.position()
	in := catbird.GetMessages{ConvoID: c.ID, Limit: 1 + rng.IntN(maxRowsBack)}
	if chance(rng, 50) {
		in.SinceSeq = new(max(0, before.seq-rng.Int64N(maxRowsBack)))
	}
	page, err := e.client.As(o.DID).GetMessages(ctx, in)
	if o.Err = err; err == nil && o.DID != guest { // guests may see only a part of the log
		c.ledger.checkRead(GetMessages, before, position{seq: page.LastSeq, epoch: before.epoch})
	}
}

func (e *Engine) uncoordinatedRequest(rng *rand.Rand, c *convo, op Op, founder, guest string) request {
	r := request{op: op, epoch: c.ledger.position().epoch, keyless: chance(rng, shareKeyless)}
	r.twice = !r.keyless && chance(rng, shareTwice)
	if r.checkEpoch = chance(rng, shareExpected); (op == SendMessage || r.checkEpoch) && chance(rng, shareOldEpoch) {
		r.epoch = max(0, r.epoch-1)
	}
	by := founder
	switch roll := rng.IntN(100); {
	case op == SendMessage && roll < shareGuests:
		by = guest
	case op == AddMembers:
		r.dids = []string{guest}
	case op == LeaveConvo && roll < 40:
		by = guest
	case op == LeaveConvo && roll < 90:
		by, r.dids = c.Members[0], []string{guest}
	case op == LeaveConvo: // only the creator may remove others
		r.dids = []string{guest}
	}
	r.as = e.client.As(by)
	if (op != AddMembers && op != LeaveConvo) || !chance(rng, shareEmpty) {
		r.payload = e.payloads.message(rng, c.group, r.epoch)
	}
	return r
}

// sendTwice requests a change twice concurrently, with the same idempotency key. Both responses
// must be the same.
func (c *convoLedger) sendTwice(ctx context.Context, r *request, key string) (ack, error) {
	var first, second ack
	var firstErr, secondErr error
	var wg sync.WaitGroup
	wg.Go(func() {
		second, secondErr = r.send(context.WithValue(ctx, clientKey{}, ClientNumber(ctx)+MaxClients), c.id, key)
	})
	first, firstErr = r.send(ctx, c.id, key)
	wg.Wait()
	switch {
	case firstErr == nil && secondErr == nil && (first.id != second.id || first.seq != second.seq || first.epoch != second.epoch):
		c.report(Duplicated, "two attempts of %s with the same idempotency key were acknowledged with %s and with %s", r.op, first, second)
	case secondErr == nil, firstErr != nil && catbird.OutcomeUnknown(secondErr):
		return second, secondErr
	}
	return first, firstErr
}
