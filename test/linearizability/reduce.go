package linearizability

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"catbird/conversation"
)

// A reduced history may violate linearizability only if the original does. An operation can
// therefore be removed only if the other operations of a correct history are still correct without
// it:
//
//   - Reads and refused requests have no effect and can be removed.
//   - All operations that began after a certain time can be removed, if requests that were pending
//     at that time count as requests without a response.
//   - A change can be removed if all later epochs and sequence numbers are reduced by one, in
//     requests, responses and pages. No other request may depend on the members that it added or
//     removed: none names them, and the creator never leaves, so that it does not matter who joined
//     first.

// reduceCheckTimeout limits each of the many checks during a reduction. Operations are kept if a
// check times out.
const reduceCheckTimeout = 2 * time.Second

// reducer reduces a history with a violation.
type reducer struct {
	ctx              context.Context
	anyMemberRemoves bool
}

// reduce returns the smallest part of s that still has a violation, or a larger one if the time
// limit is reached. s must have a violation.
func (s convoHistory) reduce(ctx context.Context, limit time.Duration, anyMemberRemoves bool) convoHistory {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r := reducer{ctx, anyMemberRemoves}
	s = r.truncate(s)
	for size := len(s.ops) / 2; size > 0; {
		smaller, found := r.drop(s, size)
		if s = smaller; !found || size > len(s.ops) {
			size /= 2
		}
	}
	return s
}

// isViolated reports whether s definitely has a violation.
func (r reducer) isViolated(s convoHistory) bool {
	v, err := s.decide(r.ctx, reduceCheckTimeout, r.anyMemberRemoves)
	return err == nil && v == Violated
}

// truncate returns the shortest prefix of the history that shows the violation.
func (r reducer) truncate(s convoHistory) convoHistory {
	ends := make([]time.Duration, len(s.ops))
	for i := range s.ops {
		ends[i] = s.ops[i].Return
	}
	slices.Sort(ends)
	lo, hi := 0, len(ends)-1 // the history up to ends[hi] has a violation
	for lo < hi {
		mid := (lo + hi) / 2
		if r.isViolated(s.upTo(ends[mid])) {
			hi = mid
		} else {
			lo = mid + 1
		}
	}
	if cut := s.upTo(ends[hi]); r.isViolated(cut) {
		return cut
	}
	return s // a check timed out
}

// upTo returns the history as it was known at a certain time.
func (s convoHistory) upTo(end time.Duration) convoHistory {
	out := convoHistory{convo: s.convo}
	for _, op := range s.ops {
		if op.Call > end {
			continue
		}
		if op.Return > end {
			if !op.Kind.changes() || op.Output.Outcome == Refused {
				continue
			}
			op.Output = Output{Outcome: Unknown, Seq: op.Output.Seq, MessageID: op.Output.MessageID}
			op.Return = end
		}
		out.ops = append(out.ops, op)
	}
	out.forgetPlaces()
	return out
}

// forgetPlaces removes the position of changes without a response if previous changes are missing:
// these changes may have taken effect after the end of the history.
func (s convoHistory) forgetPlaces() {
	present := map[int64]bool{}
	for i := range s.ops {
		if s.ops[i].Kind.changes() {
			present[s.ops[i].Output.Seq] = true
		}
	}
	next := int64(len(s.convo.Rows)) + 1
	for present[next] {
		next++
	}
	for i := range s.ops {
		if out := &s.ops[i].Output; out.Outcome == Unknown && out.Seq > next {
			out.Seq, out.MessageID = 0, ""
		}
	}
}

// drop tries to remove size operations at a time, starting with the newest, and reports whether any
// were removed.
func (r reducer) drop(s convoHistory, size int) (convoHistory, bool) {
	found := false
	for end := len(s.ops); end > 0 && r.ctx.Err() == nil; {
		begin := max(0, end-size)
		removed := map[int64]bool{}
		for _, op := range s.ops[begin:end] {
			removed[op.ID] = true
		}
		if smaller := s.without(removed); len(smaller.ops) < len(s.ops) && r.isViolated(smaller) {
			s, found = smaller, true
		}
		end = min(begin, len(s.ops))
	}
	return s, found
}

// without removes as many of the given operations as it safely can.
func (s convoHistory) without(removed map[int64]bool) convoHistory {
	var changes []Op
	for _, op := range s.ops {
		if removed[op.ID] && op.Kind.changes() && op.Output.Outcome != Refused {
			changes = append(changes, op)
		}
	}
	s.ops = slices.DeleteFunc(slices.Clone(s.ops), func(op Op) bool {
		return removed[op.ID] && (!op.Kind.changes() || op.Output.Outcome == Refused)
	})
	// Start with the last change, because removing it does not change the positions of previous ones.
	slices.SortStableFunc(changes, func(a, b Op) int { return cmp.Compare(b.Output.Seq, a.Output.Seq) })
	for _, op := range s.removable(changes) {
		// It may have been removed with another attempt of the same request.
		if slices.ContainsFunc(s.ops, func(other Op) bool { return other.ID == op.ID }) {
			s = s.undo(op)
		}
	}
	return s
}

// removable returns the changes that can be removed together. Their positions must be known, and no
// other operation may name the members that they add or remove.
func (s convoHistory) removable(changes []Op) []Op {
	stays := s.creatorStays()
	for {
		removing := map[int64]bool{}
		for _, op := range changes {
			removing[op.ID] = true
		}
		left := slices.DeleteFunc(slices.Clone(changes), func(op Op) bool {
			if _, known := s.epochAt(op); op.Output.Seq == 0 || !known {
				return true
			}
			return (op.Kind == AddMembers || op.Kind == LeaveConvo) && (!stays || s.isReferenced(op, removing))
		})
		if len(left) == len(changes) {
			return left
		}
		changes = left
	}
}

// creatorStays reports whether the creator never leaves.
func (s convoHistory) creatorStays() bool {
	return !slices.ContainsFunc(s.ops, func(op Op) bool {
		return op.Kind == LeaveConvo && op.Output.Outcome != Refused && slices.Contains(op.targets(), s.convo.Creator)
	})
}

// isReferenced reports whether a remaining operation names a member that op adds or removes.
func (s convoHistory) isReferenced(op Op, removing map[int64]bool) bool {
	targets := op.targets()
	for i := range s.ops {
		other := &s.ops[i]
		if removing[other.ID] || sameRequest(other, &op) {
			continue
		}
		if slices.Contains(targets, other.Caller) || slices.ContainsFunc(other.targets(), func(did string) bool { return slices.Contains(targets, did) }) {
			return true
		}
	}
	return false
}

// targets returns the accounts that are added or removed.
func (op *Op) targets() []string {
	if op.Kind == LeaveConvo && len(op.Input.DIDs) == 0 {
		return []string{op.Caller}
	}
	return op.Input.DIDs
}

// sameRequest reports whether two operations are attempts of one request.
func sameRequest(a, b *Op) bool {
	return a.ID == b.ID || (a.Input.Key != "" && a.scopedKey() == b.scopedKey())
}

// undo removes all attempts of a change, and reduces all later epochs and sequence numbers.
func (s convoHistory) undo(c Op) convoHistory {
	u := removal{seq: c.Output.Seq, epoch: math.MaxInt64}
	if c.Kind != SendMessage {
		u.epoch, _ = s.epochAt(c)
	}
	out := convoHistory{convo: s.convo}
	for _, op := range s.ops {
		if sameRequest(&op, &c) {
			continue
		}
		if op, keep := u.apply(op); keep {
			out.ops = append(out.ops, op)
		}
	}
	return out
}

// epochAt returns the epoch after a change.
func (s convoHistory) epochAt(op Op) (epoch int64, known bool) {
	if op.Output.Outcome == Succeeded {
		return op.Output.Epoch, true
	}
	if op.Kind == SendMessage {
		return *op.Input.Epoch, true
	}
	s.forEachRow(func(r Row) {
		if r.Seq == op.Output.Seq {
			epoch, known = r.Epoch, true
		}
	})
	return epoch, known
}

// removal is a removed change: its sequence number, and the epoch after it.
type removal struct{ seq, epoch int64 }

func (u removal) seqOf(n int64) int64 {
	if n >= u.seq {
		return n - 1
	}
	return n
}

func (u removal) epochOf(n int64) int64 {
	if n >= u.epoch {
		return n - 1
	}
	return n
}

// apply returns an operation as it would have been without the change. It reports false if that is
// unknown.
func (u removal) apply(op Op) (Op, bool) {
	if e := op.Input.Epoch; e != nil {
		n := u.epochOf(*e)
		op.Input.Epoch = &n
	}
	if since := op.Input.Since; since != nil {
		n := u.seqOf(*since)
		op.Input.Since = &n
	}
	op.Output.Epoch = u.epochOf(op.Output.Epoch)
	if op.Output.Seq != 0 {
		op.Output.Seq = u.seqOf(op.Output.Seq)
	}
	switch op.Output.Code {
	case conversation.EpochMismatch: // the epochs would have been equal
		if *op.Input.Epoch == op.Output.Epoch {
			return op, false
		}
	case conversation.IdempotencyConflict: // the requests might have been equal
		if u.epoch != math.MaxInt64 {
			return op, false
		}
	}
	return u.applyRows(op)
}

func (u removal) applyRows(op Op) (Op, bool) {
	if op.Output.Rows == nil {
		return op, true
	}
	rows := make([]Row, 0, len(op.Output.Rows))
	for _, r := range op.Output.Rows {
		if r.Seq == u.seq {
			continue
		}
		r.Seq, r.Epoch = u.seqOf(r.Seq), u.epochOf(r.Epoch)
		rows = append(rows, r)
	}
	if len(rows) < len(op.Output.Rows) && op.Kind == GetMessages {
		if op.Input.Limit == 0 {
			op.Input.Limit = defaultLimit
		}
		if op.Input.Limit--; op.Input.Limit == 0 { // 0 is the default
			return op, false
		}
	}
	op.Output.Rows = rows
	return op, true
}
