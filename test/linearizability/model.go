package linearizability

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"catbird/conversation"
)

// model is a conversation that processes requests one after another.
type model struct {
	start            state
	accounts         []string // DIDs, by bit
	anyMemberRemoves bool
	known            knownPositions
}

// state is the state of the model. It is immutable.
type state struct {
	epoch, seq int64
	members    uint64 // bits by account
	// creators are the possible creators. There can be several if members were added concurrently,
	// until a response shows who the creator is.
	creators uint64
	// invitees were added since the start of the history, and have not accepted by sending a message.
	invitees uint64
	replaced bool
	log      *entry
	left     *departure
	joined   *arrival // members added since the start of the history
	done     *usedKey
	// hash is the hash of all changes in their order. States with the same hash are equal.
	hash uint64
}

// entry is a row of the log, linked to the previous one.
type entry struct {
	before *entry
	row    Row
}

// departure is a member who left, and the last sequence number that this member can read.
type departure struct {
	before *departure
	who    int
	seq    int64
}

// arrival is the members that an operation added, and the first sequence number that they can read.
type arrival struct {
	before *arrival
	who    uint64
	seq    int64
	call   *call
}

// concurrent reports whether b, which was stored after a, may have been processed before a. If a
// request has several attempts, any of them may have taken effect.
func concurrent(a, b *call) bool {
	return a.key != 0 || b.key != 0 || a.op.Output.Outcome == Unknown || b.op.Call <= a.op.Return
}

// usedKey is an idempotency key that was used.
type usedKey struct {
	before     *usedKey
	key        int
	body       uint64
	epoch, seq int64
}

// defaultLimit is the maximum length of a page by default.
const defaultLimit = 50

// step processes c in state s. It reports whether the model returns the recorded response, and the
// next state.
func (m *model) step(s state, c *call) (bool, state) {
	if c.op.Output.Outcome == Unknown {
		return m.stepUnknown(s, c)
	}
	out := c.op.Output
	switch c.op.Kind {
	case GetEpoch:
		if !s.has(c.caller) {
			return out.Code == conversation.NotMember, s
		}
		return out.Code == "" && out.Epoch == s.epoch, s
	case GetMessages:
		last, ok := s.readable(c.caller)
		if !ok {
			return out.Code == conversation.NotMember, s
		}
		return out.Code == "" && out.Seq == last && s.page(c.op.Input, c.caller, out.Rows), s
	case ReadLog:
		return out.Seq == s.seq && s.endsWith(s.seq, out.Rows) && int64(len(out.Rows)) == s.seq, s
	}
	a, next := m.change(s, c)
	if a.code == "" && next.seq > s.seq && !m.known.allows(c, next) {
		return false, s
	}
	return a.matches(out), next
}

// stepUnknown processes a change without a response. It may be refused, which has no effect. A
// change that never took effect is processed after all others, where it is not visible.
func (m *model) stepUnknown(s state, c *call) (bool, state) {
	if d := s.find(c.key); d != nil {
		return true, s
	}
	place := c.op.Output.Seq // as shown in pages
	if place != 0 && s.seq != place-1 {
		return false, s
	}
	a, next := m.change(s, c)
	if a.code != "" {
		return place == 0, s
	}
	return next.seq == s.seq || m.known.allows(c, next), next
}

// response is the response to a change.
type response struct {
	code       conversation.Code
	epoch, seq int64 // of a success; epoch: also the current one of an EpochMismatch
}

func (a response) matches(out Output) bool {
	switch {
	case out.Code != a.code:
		return false
	case a.code == "":
		return out.Epoch == a.epoch && (out.Seq == 0 || out.Seq == a.seq)
	case a.code == conversation.EpochMismatch:
		return out.Epoch == a.epoch
	}
	return true
}

// change processes a change. Like the API, it first checks the idempotency key, then membership,
// the epoch, and the rest.
func (m *model) change(s state, c *call) (response, state) {
	if d := s.find(c.key); d != nil {
		if d.body != c.bodyHash {
			return response{code: conversation.IdempotencyConflict}, s
		}
		return response{epoch: d.epoch, seq: d.seq}, s
	}
	if !s.has(c.caller) {
		return response{code: conversation.NotMember}, s
	}
	if s.replaced && (c.op.Kind != LeaveConvo || c.targets != bit(c.caller)) {
		return response{code: conversation.ConvoReplaced}, s
	}
	if e := c.op.Input.Epoch; e != nil && *e != s.epoch {
		return response{code: conversation.EpochMismatch, epoch: s.epoch}, s
	}
	code, s := m.checkMembership(s, c)
	if code != "" {
		return response{code: code}, s
	}
	if c.op.Kind == ReplaceConvo {
		s.replaced, s.hash, s.done = true, mix(s.hash^c.changeHash), &usedKey{before: s.done, key: c.key, body: c.bodyHash}
		return response{}, s
	}
	next := s.after(c)
	if c.op.Kind == LeaveConvo && s.creators&c.targets != 0 {
		next.creators = s.creators&^c.targets | m.successors(next)
	}
	if c.op.Kind == SendMessage && s.creators&s.invitees != 0 { // nobody had accepted
		next.creators = s.creators&^s.invitees | bit(c.caller)
	}
	return response{epoch: next.epoch, seq: next.seq}, next
}

// checkMembership checks the rules for membership changes and returns the error code, if any. The
// returned state has fewer possible creators if the response shows who the creator is.
func (m *model) checkMembership(s state, c *call) (conversation.Code, state) {
	switch c.op.Kind {
	case AddMembers:
		if s.members&c.targets != 0 {
			return conversation.AlreadyMember, s
		}
	case LeaveConvo, ReplaceConvo:
		if c.op.Kind == LeaveConvo && s.members&c.targets == 0 {
			return conversation.TargetNotMember, s
		}
		if c.targets == bit(c.caller) || m.anyMemberRemoves {
			return "", s
		}
		others := s.creators &^ bit(c.caller)
		if others == s.creators || (others != 0 && c.op.Output.Code == conversation.NotAuthorized) {
			s.creators = others
			return conversation.NotAuthorized, s
		}
		s.creators = bit(c.caller)
	}
	return "", s
}

// successors returns the possible creators after the creator has left: the member who joined first,
// or the first by DID of those who joined with one request. There can be several if members were
// added concurrently: the time of joining is when a node began to process the request, and a
// delayed request is stored after later ones. Invitees count only if nobody has accepted.
func (m *model) successors(s state) (out uint64) {
	type group struct {
		who uint64
		by  *call
	}
	var groups []group // of members who joined together, the newest first
	rest := s.members &^ s.invitees
	if rest == 0 {
		rest = s.members
	}
	for a := s.joined; a != nil; a = a.before {
		if who := rest & a.who; who != 0 {
			groups = append(groups, group{who, a.call})
			rest &^= who
		}
	}
	if rest != 0 { // members from the start
		return m.firstOf(rest)
	}
	for i := len(groups) - 1; i >= 0; i-- {
		first := m.firstOf(groups[i].who)
		if out == 0 || concurrent(groups[len(groups)-1].by, groups[i].by) {
			out |= first
		}
	}
	return out
}

// firstOf returns the first of several accounts by DID.
func (m *model) firstOf(who uint64) uint64 {
	first := bits.TrailingZeros64(who)
	for i, did := range m.accounts {
		if who&bit(i) != 0 && did < m.accounts[first] {
			first = i
		}
	}
	return bit(first)
}

// after returns the state after a change that is not refused.
func (s state) after(c *call) state {
	s.seq++
	kind := conversation.KindApp
	if c.op.Kind != SendMessage {
		s.epoch++
		kind = conversation.KindCommit
	}
	s.log = &entry{s.log, Row{
		ID: c.op.Output.MessageID, Kind: kind, Sender: c.op.Caller, Epoch: s.epoch, Seq: s.seq, Payload: c.op.Input.Payload,
	}}
	if s.replaced { // the commit of a member who leaves is ignored
		s.log.row.Payload = ""
	}
	switch c.op.Kind {
	case SendMessage:
		s.invitees &^= bit(c.caller)
	case AddMembers:
		s.members |= c.targets
		s.invitees |= c.targets
		s.joined = &arrival{s.joined, c.targets, s.seq, c}
	case LeaveConvo:
		s.members &^= c.targets
		s.left = &departure{s.left, bits.TrailingZeros64(c.targets), s.seq}
	}
	if c.key != 0 {
		s.done = &usedKey{s.done, c.key, c.bodyHash, s.epoch, s.seq}
	}
	s.hash = mix(s.hash ^ c.changeHash)
	return s
}

func (s state) has(who int) bool { return s.members&bit(who) != 0 }

// readable returns the last sequence number that an account can read, if any.
func (s state) readable(who int) (last int64, ok bool) {
	if s.has(who) {
		return s.seq, true
	}
	for d := s.left; d != nil; d = d.before {
		if d.who == who {
			return d.seq, true
		}
	}
	return 0, false
}

// mayRead reports whether seq is in one of an account's periods of membership, given that the
// account is or was a member.
func (s state) mayRead(who int, seq int64) bool {
	var joined, left int64 // the last arrival up to seq, and the last departure before it
	var arrivals, departures int
	for a := s.joined; a != nil; a = a.before {
		if a.who&bit(who) != 0 {
			if arrivals++; a.seq <= seq {
				joined = max(joined, a.seq)
			}
		}
	}
	for d := s.left; d != nil; d = d.before {
		if d.who == who {
			if departures++; d.seq < seq {
				left = max(left, d.seq)
			}
		}
	}
	if joined == 0 && left == 0 { // only members from the start have a period without an arrival
		return departures > arrivals || departures == arrivals && s.has(who)
	}
	return joined > left
}

func (s state) find(key int) *usedKey {
	if key == 0 {
		return nil
	}
	for d := s.done; d != nil; d = d.before {
		if d.key == key {
			return d
		}
	}
	return nil
}

// page reports whether rows are the requested page of the log that an account can read.
func (s state) page(in Input, who int, rows []Row) bool {
	limit := cmp.Or(in.Limit, defaultLimit)
	var want []Row // newest first
	for e := s.log; e != nil; e = e.before {
		if in.Since == nil && len(want) == limit || in.Since != nil && e.row.Seq <= *in.Since {
			break
		}
		if s.mayRead(who, e.row.Seq) {
			want = append(want, e.row)
		}
	}
	slices.Reverse(want)
	return slices.EqualFunc(want[:min(limit, len(want))], rows, Row.same)
}

// endsWith reports whether rows are the last rows up to sequence number end.
func (s state) endsWith(end int64, rows []Row) bool {
	e := s.log
	for ; e != nil && e.row.Seq > end; e = e.before {
	}
	for i := len(rows) - 1; i >= 0; i, e = i-1, e.before {
		if e == nil || !e.row.same(rows[i]) {
			return false
		}
	}
	return true
}

// same reports whether a row of a page equals r. The id of r may be unknown.
func (r Row) same(seen Row) bool {
	if r.ID == "" {
		seen.ID = ""
	}
	return r == seen
}

func bit(who int) uint64 { return 1 << who }

// mix distributes the entropy of x over all bits.
func mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}

// porcupine returns the model for porcupine. Inputs are of type *call and include the output.
func (m *model) porcupine(stop func() bool) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return m.start },
		Step: func(s, in, _ any) (bool, any) {
			if stop() { // ends the search
				return false, s
			}
			ok, next := m.step(s.(state), in.(*call))
			return ok, next
		},
		Equal: func(a, b any) bool {
			x, y := a.(state), b.(state)
			return x.hash == y.hash && x.seq == y.seq && x.epoch == y.epoch && x.members == y.members && x.creators == y.creators
		},
		Hash:              func(s any) uint64 { return s.(state).hash },
		DescribeOperation: func(in, _ any) string { return in.(*call).op.String() },
		DescribeState:     func(s any) string { return m.describe(s.(state)) },
	}
}

// describe describes a state for the visualization.
func (m *model) describe(s state) string {
	var who []string
	for i, did := range m.accounts {
		if s.has(i) {
			who = append(who, did)
		}
	}
	return fmt.Sprintf("epoch %d, seq %d, members %s", s.epoch, s.seq, strings.Join(who, " "))
}
