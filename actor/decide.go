package actor

import (
	"errors"
	"slices"
	"time"

	"catbird/conversation"
)

// decision is the result of deciding messages: one write, and an outcome for each message that fit
// into it.
type decision struct {
	write    *conversation.WriteBatch
	state    conversation.State // after the write
	outcomes []outcome
	// need is what the next message needs before it can be decided, or nil.
	need error
}

// outcome is the response that a message receives once the write is stored.
type outcome struct {
	result conversation.Result
	err    error
	// duplicateOf is the index of an earlier message with the same id or
	// idempotency key, or -1 if there is none. A duplicate receives the result of the earlier
	// message.
	duplicateOf int
}

// isBlocked reports whether not even the first message could be decided.
func (d *decision) isBlocked() bool { return d.need != nil && len(d.outcomes) == 0 }

// find returns the index of the message whose change has the given id. The change
// must be part of the write.
func (d *decision) find(id string) int {
	return slices.IndexFunc(d.outcomes, func(o outcome) bool { return o.err == nil && o.result.ID == id })
}

// decideAll decides messages in order, each on the state after the previous one.
// prior holds the results of earlier attempts, or is nil. decideAll stops when the
// write is full, or a message needs something that is not loaded. A change that the database can refuse is written
// alone. If oneAtATime is true, every change is written alone.
func (b *batch) decideAll(snap *snapshot, prior []*conversation.PriorResult) decision {
	messages := b.messages
	d := decision{
		write:    conversation.NewWriteBatch(b.a.convo, snap.state, snap.fence),
		state:    snap.state,
		outcomes: make([]outcome, 0, len(messages)),
	}
	env := conversation.Env{Now: time.Now().UTC().Truncate(time.Microsecond), Policy: b.r.cfg.Policy, ConsentCached: !b.consentFresh, Idle: b.idle, Absent: b.absent}
	d.state.Group = b.group
	seen := duplicateFinder{batchSize: len(messages)}
	for i, m := range messages {
		o := outcome{duplicateOf: -1}
		full := false
		switch {
		case m.req == nil: // the message only needed the conversation to be loaded
		case prior != nil && prior[i] != nil:
			o.result, o.err = conversation.ReplayResult(m.req, *prior[i])
		case seen.find(m.req) >= 0:
			o.duplicateOf = seen.find(m.req)
		default:
			change, next, err := conversation.Decide(env, d.state, m.req)
			if errors.Is(err, conversation.ErrNeedsGroup) || errors.Is(err, conversation.ErrNeedsConsent) {
				d.need = err
				return d
			}
			if err != nil {
				o.err = err
				break
			}
			alone := b.oneAtATime || change.Refusable()
			if alone && !d.write.Empty() {
				return d
			}
			d.write.Add(change, next)
			d.state, o.result = next, change.Result
			seen.add(m.req, i)
			rows, size := d.write.Size()
			full = alone || rows >= maxRows || size >= maxBytes
		}
		d.outcomes = append(d.outcomes, o)
		if full {
			break
		}
	}
	return d
}

// duplicateFinder finds requests that occur twice in one batch, by id or by
// idempotency key.
type duplicateFinder struct {
	batchSize int
	ids       map[string]int
	keys      map[requestKey]int
}

type requestKey struct {
	caller string
	op     conversation.Op
	key    string
}

// find returns the index of the first request with r's id or key, or -1.
func (d *duplicateFinder) find(r *conversation.Request) int {
	if i, ok := d.ids[r.ID]; ok {
		return i
	}
	if r.Key != "" {
		if i, ok := d.keys[requestKey{r.Caller, r.Command.Op(), r.Key}]; ok {
			return i
		}
	}
	return -1
}

func (d *duplicateFinder) add(r *conversation.Request, i int) {
	if d.batchSize == 1 {
		return
	}
	if d.ids == nil {
		d.ids = make(map[string]int, d.batchSize)
	}
	d.ids[r.ID] = i
	if r.Key != "" {
		if d.keys == nil {
			d.keys = make(map[requestKey]int, d.batchSize)
		}
		d.keys[requestKey{r.Caller, r.Command.Op(), r.Key}] = i
	}
}
