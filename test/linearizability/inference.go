package linearizability

import (
	"math"
	"time"

	"catbird/conversation"
)

// A request without a response may have taken effect at any time, so a search through all orders
// would take too long. But pages that other clients read often show whether and where the request
// took effect. The functions in this file add this information to the history. They only add what
// follows from the history, so a correct history stays correct.

// knownPositions contains the known positions of changes in the log.
type knownPositions struct {
	rows   map[int64]Row   // by sequence number, as shown in pages
	seqs   map[int64]int64 // sequence number → the request that returned it
	epochs map[int64]int64 // epoch → the commit request that returned it
}

// knownPositions collects the positions from all operations.
func (s convoHistory) knownPositions(calls []*call) knownPositions {
	p := knownPositions{rows: map[int64]Row{}, seqs: map[int64]int64{}, epochs: map[int64]int64{}}
	s.forEachRow(func(r Row) {
		if _, known := p.rows[r.Seq]; !known {
			p.rows[r.Seq] = r
		}
	})
	for _, c := range calls {
		if !c.op.Kind.appends() || c.op.Output.Outcome == Refused {
			continue
		}
		if seq := c.op.Output.Seq; seq != 0 {
			p.seqs[seq] = c.request()
		}
		if c.op.Kind != SendMessage && c.op.Output.Outcome == Succeeded {
			p.epochs[c.op.Output.Epoch] = c.request()
		}
	}
	return p
}

// allows reports whether a change may lead to the state next.
func (p knownPositions) allows(c *call, next state) bool {
	if r, seen := p.rows[next.seq]; seen && !next.log.row.same(r) {
		return false
	}
	if other, taken := p.seqs[next.seq]; taken && other != c.request() {
		return false
	}
	if c.op.Kind == SendMessage {
		return true
	}
	other, taken := p.epochs[next.epoch]
	return !taken || other == c.request()
}

func (s convoHistory) forEachRow(f func(Row)) {
	for _, r := range s.convo.Rows {
		f(r)
	}
	for i := range s.ops {
		for _, r := range s.ops[i].Output.Rows {
			f(r)
		}
	}
}

// resolve adds the position to changes that appear in pages, and removes changes without a response
// that have no visible effect.
func (s convoHistory) resolve() convoHistory {
	byPayload := map[string]Row{}
	s.forEachRow(func(r Row) { byPayload[r.Payload] = r })
	byRequest := s.payloads()
	returned := map[request]Output{} // by any attempt
	for i := range s.ops {
		if op := &s.ops[i]; op.Kind.appends() && op.Output.Outcome == Succeeded {
			returned[op.request()] = op.Output
		}
	}
	for i := range s.ops {
		op := &s.ops[i]
		if !op.Kind.appends() || op.Output.Outcome == Refused {
			continue
		}
		if r, seen := byPayload[op.Input.Payload]; seen && byRequest.unique(op) {
			op.place(r.Seq, r.ID)
		}
		if out, known := returned[op.request()]; known {
			op.place(out.Seq, out.MessageID)
		}
	}
	s.placeByEpoch()
	return s.withoutUnseen(byRequest)
}

// placeByEpoch finds the position of commits whose response has only an epoch: a page shows the
// commit of that epoch, or there is only one free position between the previous epoch and the next
// one.
func (s convoHistory) placeByEpoch() {
	epochs, commits := map[int64]int64{}, map[int64]int64{} // seq → epoch, epoch → seq
	s.forEachRow(func(r Row) {
		epochs[r.Seq] = r.Epoch
		if r.Kind == conversation.KindCommit {
			commits[r.Epoch] = r.Seq
		}
	})
	for i := range s.ops {
		if op := &s.ops[i]; op.Kind.appends() && op.Output.Outcome == Succeeded && op.Output.Seq != 0 {
			epochs[op.Output.Seq] = op.Output.Epoch
		}
	}
	for i := range s.ops {
		op := &s.ops[i]
		if !op.Kind.appends() || op.Output.Outcome != Succeeded || op.Output.Seq != 0 {
			continue
		}
		if seq, shown := commits[op.Output.Epoch]; shown {
			op.Output.Seq = seq
			continue
		}
		if before, from := epochBounds(epochs, op.Output.Epoch); from == before+2 {
			op.Output.Seq = before + 1
		}
	}
}

// epochBounds returns the last sequence number before the epoch, and the first one of that epoch or
// a later one.
func epochBounds(epochs map[int64]int64, epoch int64) (before, from int64) {
	from = math.MaxInt64
	for seq, e := range epochs {
		if e < epoch {
			before = max(before, seq)
		} else {
			from = min(from, seq)
		}
	}
	return before, from
}

// request identifies a request, which may have several attempts. If an idempotency key is used with
// a different body, that is a different request, which is refused.
type request struct {
	key  scopedKey
	body uint64
	id   int64 // if there is no key
}

func (op *Op) request() request {
	r := request{key: op.scopedKey(), body: op.body()}
	if op.Input.Key == "" {
		r.id = op.ID
	}
	return r
}

// place sets the position of a change unless it is known.
func (op *Op) place(seq int64, id string) {
	if op.Output.Seq == 0 {
		op.Output.Seq = seq
	}
	if op.Output.MessageID == "" && op.Kind == SendMessage {
		op.Output.MessageID = id
	}
}

// payloads maps payloads to their request; nil: several requests have this payload.
type payloads map[string]*request

func (s convoHistory) payloads() payloads {
	p := payloads{}
	for i := range s.ops {
		op := &s.ops[i]
		if !op.Kind.appends() {
			continue
		}
		r := op.request()
		if owner, known := p[op.Input.Payload]; known && (owner == nil || *owner != r) {
			p[op.Input.Payload] = nil
			continue
		}
		p[op.Input.Payload] = &r
	}
	p[""] = nil
	return p
}

func (p payloads) unique(op *Op) bool { return p[op.Input.Payload] != nil }

// withoutUnseen removes changes without a response that no page shows, and that can only have taken
// effect after everything that clients have read.
func (s convoHistory) withoutUnseen(byRequest payloads) convoHistory {
	if s.hasGaps() {
		return s
	}
	conflicts := map[scopedKey]bool{} // shows that the first request took effect
	for i := range s.ops {
		if s.ops[i].Output.Code == conversation.IdempotencyConflict {
			conflicts[s.ops[i].scopedKey()] = true
		}
	}
	after := s.lastSeqCallTime()
	out := convoHistory{convo: s.convo}
	for _, op := range s.ops {
		unseen := op.Output.Outcome == Unknown && op.Output.Seq == 0 && byRequest.unique(&op) && !conflicts[op.scopedKey()]
		if unseen && (op.Kind == SendMessage || s.allHaveSeqAfter(max(op.Call, after))) {
			continue
		}
		out.ops = append(out.ops, op)
	}
	return out
}

// hasGaps reports whether a sequence number is missing from all pages and responses, although they
// have a higher one.
func (s convoHistory) hasGaps() bool {
	seen := map[int64]bool{}
	newest := int64(len(s.convo.Rows))
	s.forEachRow(func(r Row) { seen[r.Seq] = true })
	for i := range s.ops {
		out := s.ops[i].Output
		newest = max(newest, out.Seq)
		if s.ops[i].Kind.appends() {
			seen[out.Seq] = true
		}
	}
	for seq := range newest {
		if !seen[seq+1] {
			return true
		}
	}
	return false
}

// lastSeqCallTime returns the start of the last successful operation that returned a sequence
// number. A change with a higher number took effect after it.
func (s convoHistory) lastSeqCallTime() time.Duration {
	last := time.Duration(math.MinInt64)
	for i := range s.ops {
		if s.ops[i].Output.Seq != 0 && s.ops[i].Output.Outcome == Succeeded {
			last = max(last, s.ops[i].Call)
		}
	}
	return last
}

// allHaveSeqAfter reports whether all responses after t have a sequence number.
func (s convoHistory) allHaveSeqAfter(t time.Duration) bool {
	for i := range s.ops {
		out := s.ops[i].Output
		if out.Outcome != Unknown && out.Seq == 0 && s.ops[i].Return >= t {
			return false
		}
	}
	return true
}
