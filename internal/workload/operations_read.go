package workload

import (
	"context"
	"math/rand/v2"
	"slices"

	catbird "catbird/clients/go"
)

const (
	readLimit = 50
	// maxCommitsBack limits how many epochs back getCommits starts.
	maxCommitsBack = 20
)

func (e *Engine) getEpoch(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	m := c.acquire(rng, false)
	defer c.release(m)
	o.DID = m.did
	o.Epoch, o.Err = c.ledger.readEpoch(ctx, e.client.As(m.did))
}

// readEpoch reads the conversation's epoch, and reports a violation if it is stale.
func (c *convoLedger) readEpoch(ctx context.Context, as *catbird.Caller) (int64, error) {
	before := c.position()
	epoch, err := as.GetEpoch(ctx, c.id)
	if err == nil {
		c.checkRead(GetEpoch, before, position{epoch: epoch, seq: before.seq})
	}
	return epoch, err
}

// getMessages reads the newest page, or one that starts anywhere in the log.
func (e *Engine) getMessages(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	m := c.acquire(rng, true)
	defer c.release(m)
	o.DID = m.did
	before := c.ledger.position()
	in := catbird.GetMessages{ConvoID: c.ID, Limit: readLimit}
	if rng.IntN(2) == 0 {
		since := rng.Int64N(before.seq + 1)
		in.SinceSeq = &since
	}
	page, err := e.client.As(m.did).GetMessages(ctx, in)
	if o.Err = err; err != nil {
		return
	}
	o.Seq = page.LastSeq
	c.ledger.checkRead(GetMessages, before, position{seq: page.LastSeq, epoch: before.epoch})
	if m.returned && len(page.Messages) > 0 { // only the current period is consecutive
		page.Messages = slices.DeleteFunc(page.Messages, func(row catbird.Message) bool { return row.Epoch < m.joined })
		if len(page.Messages) == 0 && page.Cursor != "" {
			return
		}
	}
	c.ledger.checkPage(m.joined, in.SinceSeq, &page)
}

// checkPage checks that the rows of a page are consecutive and start where they should. A member's
// log begins with the commit that added the member, which has the epoch joined.
func (c *convoLedger) checkPage(joined int64, since *int64, page *catbird.Messages) {
	rows := page.Messages
	if since != nil && len(rows) > 0 {
		first := &rows[0]
		begins := joined > 0 && first.MessageType == commitRow && first.Epoch == joined && first.Seq > *since
		if !begins && (first.Seq != *since+1 || first.Epoch < joined) {
			c.report(Gap, "a page after seq %d begins with seq %d", *since, first.Seq)
		}
	}
	for i := 1; i < len(rows); i++ {
		if rows[i].Seq != rows[i-1].Seq+1 {
			c.report(Gap, "on a page, seq %d follows seq %d", rows[i].Seq, rows[i-1].Seq)
		}
	}
	last := int64(0)
	if since != nil {
		last = *since
	}
	if len(rows) > 0 {
		last = rows[len(rows)-1].Seq
	}
	if whole := since == nil || len(rows) == 0; whole && last < page.LastSeq {
		c.report(Gap, "a page ends at seq %d, but the newest row has seq %d", last, page.LastSeq)
	}
}

// getCommits reads the latest commits.
func (e *Engine) getCommits(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	m := c.acquire(rng, false)
	defer c.release(m)
	o.DID = m.did
	before := c.ledger.position()
	from := max(before.epoch-rng.Int64N(maxCommitsBack), 1)
	out, err := e.client.As(m.did).GetCommits(ctx, c.ID, from, nil)
	if o.Err = err; err != nil {
		return
	}
	last := max(from, m.joined) - 1
	for _, commit := range out.Commits {
		if m.returned && commit.Epoch < m.joined {
			continue
		}
		if commit.Epoch != last+1 {
			c.ledger.report(Gap, "in the list of commits, epoch %d follows epoch %d", commit.Epoch, last)
		}
		last = commit.Epoch
	}
	o.Epoch = last
	c.ledger.checkRead(GetCommits, before, position{epoch: last, seq: before.seq})
}

// getConvos reads the first page of a member's conversations.
func (e *Engine) getConvos(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	m := c.acquire(rng, false)
	defer c.release(m)
	o.DID = m.did
	before := c.ledger.position()
	out, err := e.client.As(m.did).GetConvos(ctx, pageSize, "")
	if o.Err = err; err != nil {
		return
	}
	for i := range out.Conversations {
		if v := &out.Conversations[i]; v.ID == c.ID {
			o.Epoch = v.Epoch
			c.ledger.checkRead(GetConvos, before, position{epoch: v.Epoch, seq: before.seq})
			return
		}
	}
	if out.Cursor == "" { // there are no more pages
		c.ledger.report(StaleResponse, "getConvos does not list the conversation for %s, who is a member", m.did)
	}
}
