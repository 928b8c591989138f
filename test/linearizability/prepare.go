package linearizability

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"slices"
	"strconv"

	"catbird/conversation"
)

// maxAccounts limits the number of accounts in the history of a conversation.
const maxAccounts = 64

// call is an operation for the model.
type call struct {
	op         *Op
	caller     int    // index in model.accounts
	targets    uint64 // bits of the accounts that are added or leave
	key        int    // number of the idempotency key, or 0 if no other attempt has the same key
	bodyHash   uint64 // hash of the request without the key
	changeHash uint64
}

// request returns the same number for all attempts of a request.
func (c *call) request() int64 {
	if c.key != 0 {
		return -int64(c.key)
	}
	return c.op.ID
}

// convoHistory is the history of one conversation, ready to be checked.
type convoHistory struct {
	convo Convo
	ops   []Op
}

// splitByConvo groups operations by conversation and sorts them by start time. It omits failed
// operations and reads without a response.
func splitByConvo(h History) ([]convoHistory, error) {
	index := map[string]int{}
	out := make([]convoHistory, len(h.Convos))
	for i, c := range h.Convos {
		if _, twice := index[c.ID]; twice {
			return nil, fmt.Errorf("conversation %s is started twice", c.ID)
		}
		index[c.ID] = i
		out[i].convo = c
	}
	for i := range h.Ops {
		op := &h.Ops[i]
		at, ok := index[op.Convo]
		if !ok {
			return nil, fmt.Errorf("operation %d is of conversation %q, which was not started", op.ID, op.Convo)
		}
		if err := op.validate(); err != nil {
			return nil, fmt.Errorf("operation %d: %w", op.ID, err)
		}
		if op.Output.Outcome == Failed || (op.Output.Outcome == Unknown && !op.Kind.changes()) {
			continue
		}
		out[at].ops = append(out[at].ops, *op)
	}
	for _, s := range out {
		slices.SortStableFunc(s.ops, func(a, b Op) int { return cmp.Compare(a.Call, b.Call) })
	}
	return out, nil
}

func (op *Op) validate() error {
	switch op.Kind {
	case GetEpoch, GetMessages, Commit, ReplaceConvo, ReadLog:
	case SendMessage:
		if op.Input.Epoch == nil {
			return errors.New("a message without an epoch")
		}
	case AddMembers:
		if len(op.Input.DIDs) == 0 {
			return errors.New("AddMembers without DIDs")
		}
	case LeaveConvo:
		if len(op.Input.DIDs) > 1 {
			return errors.New("LeaveConvo with several DIDs")
		}
	default:
		return fmt.Errorf("unknown kind %q", op.Kind)
	}
	switch op.Output.Outcome {
	case Succeeded, Refused, Failed, Unknown:
	default:
		return fmt.Errorf("unknown outcome %q", op.Output.Outcome)
	}
	if (op.Output.Outcome == Succeeded) != (op.Output.Code == "") && op.Output.Outcome != Unknown {
		return fmt.Errorf("outcome %q with code %q", op.Output.Outcome, op.Output.Code)
	}
	if op.Output.Code == conversation.EpochMismatch && op.Input.Epoch == nil {
		return errors.New("EpochMismatch without an epoch")
	}
	if op.Return < op.Call {
		return errors.New("Return is before Call")
	}
	return nil
}

// prepare returns the model of the conversation, and its operations.
func (s convoHistory) prepare(anyMemberRemoves bool) (*model, []*call, error) {
	p := accounts{index: map[string]int{}}
	m := &model{anyMemberRemoves: anyMemberRemoves}
	m.start = state{epoch: s.convo.Epoch, seq: int64(len(s.convo.Rows)), members: p.bits(s.convo.Members), creators: bit(p.of(s.convo.Creator))}
	for _, r := range s.convo.Rows {
		m.start.log = &entry{m.start.log, r}
	}
	calls := make([]*call, len(s.ops))
	keys := numberRetriedKeys(s.ops)
	for i := range s.ops {
		calls[i] = newCall(&s.ops[i], &p, keys)
	}
	if len(p.names) > maxAccounts {
		return nil, nil, fmt.Errorf("conversation %s: %d accounts, at most %d are supported", s.convo.ID, len(p.names), maxAccounts)
	}
	m.accounts = p.names
	m.known = s.knownPositions(calls)
	return m, calls, nil
}

type accounts struct {
	index map[string]int
	names []string
}

func (p *accounts) of(did string) int {
	i, ok := p.index[did]
	if !ok {
		i = len(p.names)
		p.index[did] = i
		p.names = append(p.names, did)
	}
	return i
}

func (p *accounts) bits(dids []string) (b uint64) {
	for _, did := range dids {
		b |= bit(p.of(did))
	}
	return b
}

// scopedKey identifies an idempotency key. Keys of different callers and endpoints are independent.
type scopedKey struct {
	caller string
	kind   Kind
	key    string
}

func (op *Op) scopedKey() scopedKey { return scopedKey{op.Caller, op.Kind, op.Input.Key} }

// numberRetriedKeys numbers the keys of requests with several attempts.
func numberRetriedKeys(ops []Op) map[scopedKey]int {
	count := map[scopedKey]int{}
	numbers := map[scopedKey]int{}
	for i := range ops {
		k := ops[i].scopedKey()
		if k.key == "" {
			continue
		}
		if count[k]++; count[k] == 2 {
			numbers[k] = len(numbers) + 1
		}
	}
	return numbers
}

func newCall(op *Op, p *accounts, keys map[scopedKey]int) *call {
	c := &call{op: op, key: keys[op.scopedKey()]}
	if op.Kind != ReadLog {
		c.caller = p.of(op.Caller)
	}
	c.targets = p.bits(op.Input.DIDs)
	if op.Kind == LeaveConvo && len(op.Input.DIDs) == 0 {
		c.targets = bit(c.caller)
	}
	c.bodyHash = op.body()
	h, text := hasher()
	text(strconv.FormatUint(c.bodyHash, 16))
	text(op.Caller)
	text(string(op.Kind))
	text(strconv.FormatInt(c.request(), 10))
	c.changeHash = mix(h.Sum64())
	return c
}

// body returns a hash of the request without its caller and key.
func (op *Op) body() uint64 {
	h, text := hasher()
	text(op.Input.Payload)
	for _, did := range op.Input.DIDs {
		text(did)
	}
	if e := op.Input.Epoch; e != nil {
		text(strconv.FormatInt(*e, 10))
	}
	return h.Sum64()
}

// hasher returns a hash, and a function that adds a text with its length.
func hasher() (h hash.Hash64, text func(string)) {
	h = fnv.New64a()
	return h, func(s string) {
		_, _ = h.Write(binary.AppendUvarint(nil, uint64(len(s)))) // never fails
		_, _ = h.Write([]byte(s))
	}
}
