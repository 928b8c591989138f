package workload

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// Operation is a completed operation.
type Operation struct {
	Op    Op
	Convo string
	DID   string // of the client
	// Client is the number of the simulated client, see [ClientNumber].
	Client int
	// Due is when the operation should have started according to Config.Rate; in a closed
	// loop it equals Sent, the actual start.
	Due, Sent, Done time.Time
	// Epoch and Seq are those of the response, 0 if it has none.
	Epoch, Seq int64
	Err        error // the client's error; nil on success
	// Conflict reports that Err is EpochMismatch: another client committed first, and the
	// service behaved correctly.
	Conflict bool
}

// Latency returns the time from Due to Done.
func (o *Operation) Latency() time.Duration { return o.Done.Sub(o.Due) }

// Failed reports whether the operation failed for a reason other than a conflict.
func (o *Operation) Failed() bool { return o.Err != nil && !o.Conflict }

// do runs the operation o.Op on c and stores its result in o. If there is no account to add,
// addMembers becomes leaveConvo, and vice versa. If neither is possible, do sends a message.
func (e *Engine) do(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	if e.cfg.Uncoordinated {
		e.doUncoordinated(ctx, rng, c, o)
		return
	}
	if e.isEveryday() && o.Op == SendMessage {
		e.sendInBurst(ctx, rng, c, o)
		return
	}
	if e.chat != nil && slices.Contains([]Op{SendMessage, Commit, AddMembers, LeaveConvo}, o.Op) {
		if o.Op == SendMessage || !e.changeGroup(ctx, rng, c, o) {
			e.sendChatMessage(ctx, rng, c, o)
		}
		return
	}
	switch o.Op {
	case AddMembers:
		if !e.addMember(ctx, rng, c, o) && !e.removeMember(ctx, rng, c, o) {
			e.sendMessage(ctx, rng, c, o)
		}
	case LeaveConvo:
		if !e.removeMember(ctx, rng, c, o) && !e.addMember(ctx, rng, c, o) {
			e.sendMessage(ctx, rng, c, o)
		}
	case Commit:
		e.commitKeys(ctx, rng, c, o)
	case GetEpoch:
		e.getEpoch(ctx, rng, c, o)
	case GetMessages:
		e.getMessages(ctx, rng, c, o)
	case GetCommits:
		e.getCommits(ctx, rng, c, o)
	case GetConvos:
		e.getConvos(ctx, rng, c, o)
	case UpdateRead:
		e.updateRead(ctx, rng, c, o)
	case SendEphemeral:
		e.sendTyping(ctx, rng, c, o)
	case OpenApp:
		e.openApp(ctx, rng, o)
	default:
		e.sendMessage(ctx, rng, c, o)
	}
}

// request is a change that a client requests.
type request struct {
	op      Op
	as      *catbird.Caller
	payload []byte // ends with identityBytes that the ledger sets; empty: no commit
	exact   bool   // send the payload unchanged
	epoch   int64  // the epoch that the client builds on
	// checkEpoch sends epoch as the expected epoch of a commit. Messages always include their
	// epoch.
	checkEpoch  bool
	dids        []string // the members to add, or the one to remove; none: the caller leaves
	welcome     []byte
	groupInfo   []byte
	keyPackages []catbird.KeyPackageHash
	attachments []string
	keyless     bool // no idempotency key
	twice       bool // send two attempts concurrently
	rowless     bool // the change leaves no row in the log
}

// do requests a change and records it in the ledger.
func (c *convoLedger) do(ctx context.Context, r request) (ack, error) {
	serial, before := c.begin(r.op, r.as.DID(), r.epoch, r.payload, r.exact)
	key := ""
	if !r.keyless {
		key = c.key(serial)
	}
	send := r.send
	if r.twice {
		send = func(ctx context.Context, _, key string) (ack, error) { return c.sendTwice(ctx, &r, key) }
	}
	a, err := send(ctx, c.id, key)
	c.recordResponse(serial, before, a, err, r.rowless)
	return a, err
}

func (r *request) send(ctx context.Context, convo, key string) (ack, error) {
	var expected *int64
	if r.checkEpoch {
		expected = &r.epoch
	}
	var out catbird.ChangeResult
	var err error
	switch r.op {
	case SendMessage:
		sent, err := r.as.SendMessage(ctx, catbird.SendMessage{
			ConvoID: convo, Ciphertext: r.payload, Epoch: r.epoch, Attachments: r.attachments, IdempotencyKey: key,
		})
		return ack{id: sent.MessageID, seq: sent.Seq, epoch: sent.Epoch, at: sent.ReceivedAt}, err
	case AddMembers:
		out, err = r.as.AddMembers(ctx, catbird.AddMembers{
			ConvoID: convo, DIDs: r.dids, Commit: r.payload, Welcome: r.welcome, KeyPackageHashes: r.keyPackages, GroupInfo: r.groupInfo,
			ExpectedEpoch: expected, IdempotencyKey: key,
		})
	case LeaveConvo:
		in := catbird.LeaveConvo{ConvoID: convo, Commit: r.payload, GroupInfo: r.groupInfo, ExpectedEpoch: expected, IdempotencyKey: key}
		if len(r.dids) > 0 {
			in.TargetDID = r.dids[0]
		}
		out, err = r.as.LeaveConvo(ctx, in)
	default:
		out, err = r.as.Commit(ctx, catbird.SubmitCommit{
			ConvoID: convo, Commit: r.payload, GroupInfo: r.groupInfo, ExpectedEpoch: expected, IdempotencyKey: key,
		})
	}
	return ack{epoch: out.NewEpoch}, cmp.Or(err, checkEqual("success", out.Success, true))
}

// currentEpoch returns the epoch that an EpochMismatch reports.
func currentEpoch(err error) (int64, bool) {
	var refusal *catbird.Error
	if err == nil || !isConflict(err) || !errors.As(err, &refusal) {
		return 0, false
	}
	return refusal.CurrentEpoch, true
}

// change requests a change of c and stores the result in o.
func (e *Engine) change(ctx context.Context, c *convo, o *Operation, r request) error {
	a, err := c.ledger.do(ctx, r)
	o.Op, o.DID, o.Err = r.op, r.as.DID(), err
	o.Epoch, o.Seq = a.epoch, a.seq
	if current, ok := currentEpoch(err); ok {
		o.Epoch = current
	}
	return err
}

// commitRequest returns a request with a commit that is built on the latest known epoch.
func (e *Engine) commitRequest(rng *rand.Rand, c *convo, op Op, by string) request {
	epoch := c.ledger.position().epoch
	return request{
		op: op, as: e.client.As(by), epoch: epoch, payload: e.payloads.commit(rng, c.group, epoch), checkEpoch: e.cfg.Payload == MLS,
	}
}

func (e *Engine) sendMessage(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	m := c.acquire(rng, false)
	defer c.release(m)
	epoch := c.ledger.position().epoch
	_ = e.change(ctx, c, o, request{ // the error is in o
		op: SendMessage, as: e.client.As(m.did), epoch: epoch, payload: e.payloads.message(rng, c.group, epoch),
	})
}

func (e *Engine) commitKeys(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	m := c.acquire(rng, false)
	defer c.release(m)
	_ = e.change(ctx, c, o, e.commitRequest(rng, c, Commit, m.did)) // the error is in o
}

// addMember adds an account. It reports false if the conversation is full or no account is
// available.
func (e *Engine) addMember(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) bool {
	did, ok := c.takeNewcomer(e.maxMembers())
	if !ok {
		return false
	}
	m := c.acquire(rng, false)
	defer c.release(m)
	e.add(ctx, rng, c, m, []string{did}, o)
	return true
}

// add adds dids, which are neither members nor available, on behalf of m.
func (e *Engine) add(ctx context.Context, rng *rand.Rand, c *convo, m *member, dids []string, o *Operation) {
	r := e.commitRequest(rng, c, AddMembers, m.did)
	r.dids, r.welcome = dids, e.payloads.welcome
	err := e.change(ctx, c, o, r)
	for _, did := range dids {
		switch {
		case err == nil:
			c.join(did, o.Epoch)
		case !catbird.OutcomeUnknown(err): // else the account may or may not be a member
			c.leave(did)
		}
	}
}

// removeMember removes a member, who leaves or is removed by the creator. It reports false if too
// few members are left.
func (e *Engine) removeMember(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) bool {
	leaver := c.takeLeaver(rng, e.minMembers())
	if leaver == nil {
		return false
	}
	creator := c.acquireCreator()
	defer c.release(creator)
	by, dids := creator.did, []string{leaver.did}
	if rng.IntN(2) == 0 {
		by, dids = leaver.did, nil
	}
	r := e.commitRequest(rng, c, LeaveConvo, by)
	if r.dids = dids; dids == nil && e.cfg.Payload == MLS { // MLS members cannot commit their own removal
		r.payload, r.checkEpoch, r.rowless = nil, false, true
	}
	c.settleLeaver(leaver, e.change(ctx, c, o, r))
	return true
}

func isConflict(err error) bool {
	return catbird.NameOf(err) == conversation.EpochMismatch && !catbird.OutcomeUnknown(err)
}
