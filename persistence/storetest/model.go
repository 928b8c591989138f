package storetest

import (
	"fmt"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"catbird/conversation"
	"catbird/persistence"
)

// model is the expected state of one conversation after the operations so far.
type model struct {
	f     *fixture
	convo string
	state conversation.State
	log   []conversation.Row

	members map[string]*modelMember
	dids    []string

	sessions []string                 // the live sessions
	owner    string                   // the session that has claimed the conversation; it may have ended
	claims   map[string]*claimedConvo // the state that each session has loaded; it may be outdated
	current  *claimedConvo            // the one that is not outdated, if any
	fence    int64                    // the lowest fence that the next claim may have

	done map[persistence.RequestKey]priorRequest // by caller, endpoint and key
}

type modelMember struct {
	active             bool
	joined, read, left int64   // seqs
	earlier            []int64 // the seqs of earlier periods
}

type priorRequest struct {
	digest string
	result conversation.Result
}

func newModel(f *fixture) *model {
	m := &model{
		f: f, members: map[string]*modelMember{}, claims: map[string]*claimedConvo{}, done: map[persistence.RequestKey]priorRequest{}, fence: 1,
	}
	for i := range 5 {
		m.dids = append(m.dids, f.did(fmt.Sprintf("%s-%d", randomHex(2), i)))
	}
	initial := m.dids[:3]
	at := now()
	m.convo = f.convoAt(at, initial[0], initial[1:]...)
	m.state = conversation.State{Creator: initial[0], Members: conversation.Members{}.With(at, initial...)}
	m.state = m.state.WithConsent(conversation.Consent{Creator: initial[0], Invitees: initial[1:]})
	for _, did := range initial {
		m.members[did] = &modelMember{active: true}
	}
	for range 3 {
		m.sessions = append(m.sessions, f.session().ID)
	}
	return m
}

// command draws a command, which may be invalid.
func (m *model) command(t *rapid.T, epoch int64) conversation.Command {
	text := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "text")
	did := rapid.SampledFrom(m.dids).Draw(t, "did")
	switch rapid.SampledFrom([]string{"send", "send", "add", "leave", "commit", "old"}).Draw(t, "command") {
	case "send":
		return send(epoch, text)
	case "add":
		return conversation.AddMembers{DIDs: []string{did}, Welcome: []byte(text)}
	case "leave":
		return conversation.Leave{Target: did}
	case "commit":
		if rapid.Bool().Draw(t, "mls") {
			return conversation.Commit{Commit: mlsCommit(m.convo, epoch)}
		}
		return conversation.Commit{Commit: []byte(text)}
	default:
		return send(epoch-1, text)
	}
}

func (m *model) request(t *rapid.T, epoch int64) *conversation.Request {
	caller := rapid.SampledFrom(m.dids).Draw(t, "caller")
	r := m.f.request(m.convo, caller, m.command(t, max(epoch, 1)))
	if epoch == 0 {
		if c, ok := r.Command.(conversation.Send); ok {
			c.Epoch = 0
			r.Command, r.Digest = c, conversation.DigestOf(c)
		}
	}
	r.Key = rapid.SampledFrom([]string{"", "k"}).Draw(t, "key")
	return r
}

func keyOf(r *conversation.Request) persistence.RequestKey {
	return persistence.RequestKey{Caller: r.Caller, Endpoint: r.Command.Op(), Key: r.Key}
}

// record records a change that the store has accepted.
func (m *model) record(r *conversation.Request, c conversation.Change, next conversation.State) {
	m.state = next
	if c.Row != nil {
		m.log = append(m.log, *c.Row)
	}
	for _, change := range c.Members {
		if change.Joined {
			member := &modelMember{active: true, joined: change.JoinedSeq, read: change.JoinedSeq}
			if old := m.members[change.DID]; old != nil {
				member.earlier = slices.Concat(old.earlier, seqRange(max(old.joined, 1), old.left))
			}
			m.members[change.DID] = member
		} else {
			member := m.members[change.DID]
			member.active, member.left = false, change.LeftSeq
		}
	}
	if r.Key != "" {
		m.done[keyOf(r)] = priorRequest{string(r.Digest), c.Result}
	}
}

func (m *model) isLive(session string) bool { return slices.Contains(m.sessions, session) }

// executeDirect executes a request without a claim and compares the result with the
// model.
func (m *model) executeDirect(t *rapid.T) {
	f := m.f.with(t)
	r, e := m.request(t, m.state.Epoch), env()
	got, err := f.Store.ExecuteDirect(f.ctx, r, e)
	if m.isLive(m.owner) {
		if _, ok := err.(*persistence.OwnedElsewhereError); !ok {
			t.Fatalf("ExecuteDirect while claimed: got error %v, want an OwnedElsewhereError", err)
		}
		return
	}
	if before, ok := m.done[keyOf(r)]; ok && r.Key != "" {
		if before.digest != string(r.Digest) {
			f.failsWith(err, conversation.IdempotencyConflict, "a key with another body")
			return
		}
		f.ok(err, "a repeat")
		equal(f, got, before.result, "result of a retry")
		return
	}
	change, next, refusal := conversation.Decide(e, m.state, r)
	if refusal != nil {
		f.failsWith(err, conversation.CodeOf(refusal), "a refused change")
		return
	}
	f.ok(err, "a direct change")
	equal(f, got, change.Result, "result of a direct change")
	m.record(r, change, next)
	m.owner, m.current = "", nil
	m.fence++
}

// append appends changes for a session, based on its possibly outdated state.
func (m *model) append(t *rapid.T) {
	known := slices.Sorted(maps.Keys(m.claims))
	if len(known) == 0 {
		return
	}
	f, h := m.f.with(t), m.claims[rapid.SampledFrom(known).Draw(t, "session")]
	e, s := env(), h.state
	wb := conversation.NewWriteBatch(m.convo, s, h.fence)
	type decision struct {
		r      *conversation.Request
		change conversation.Change
		next   conversation.State
	}
	var all []decision
	for range rapid.IntRange(1, 4).Draw(t, "changes") {
		r := m.request(t, s.Epoch)
		if _, used := m.done[keyOf(r)]; used || slices.ContainsFunc(all, func(d decision) bool { return keyOf(d.r) == keyOf(r) }) {
			r.Key = "" // an actor would have looked up the key first
		}
		change, next, err := conversation.Decide(e, s, r)
		if err != nil {
			continue
		}
		wb.Add(change, next)
		all, s = append(all, decision{r, change, next}), next
	}
	if wb.Empty() {
		return
	}
	if m.current != h {
		equal(f, f.appendOne(wb), persistence.Conflict, "append to an outdated base")
		return
	}
	equal(f, f.appendOne(wb), persistence.Appended, "append to the current base")
	for _, d := range all {
		m.record(d.r, d.change, d.next)
	}
	h.state = s
}

func (m *model) claim(t *rapid.T) {
	f := m.f.with(t)
	session := rapid.SampledFrom(m.sessions).Draw(t, "session")
	c := f.claimOne(session, m.convo)
	if m.isLive(m.owner) && m.owner != session {
		equal(f, c.Outcome, persistence.ClaimOwnedElsewhere, "claim of an owned conversation")
		equal(f, c.Owner.Session, m.owner, "owner")
		return
	}
	equal(f, c.Outcome, persistence.ClaimGranted, "claim")
	if c.Fence < m.fence {
		t.Fatalf("got fence %d, want at least %d", c.Fence, m.fence)
	}
	m.fence = c.Fence + 1
	equal(f, c.State.Epoch, m.state.Epoch, "epoch")
	equal(f, c.State.Seq, m.state.Seq, "seq")
	equal(f, c.State.MLS, m.state.MLS, "an MLS group")
	equal(f, c.State.Creator, m.state.Creator, "creator")
	consent, err := f.Store.LoadConsent(f.ctx, m.convo)
	f.ok(err, "read consent")
	c.State = c.State.WithConsent(consent)
	if got, want := c.State.Members.All(), m.state.Members.All(); !slices.Equal(got, want) {
		t.Fatalf("members: got %v, want %v", got, want)
	}
	h := &claimedConvo{f: m.f, convo: m.convo, session: session, state: c.State, fence: c.Fence}
	m.owner, m.claims[session], m.current = session, h, h
}

func (m *model) release(t *rapid.T) {
	f := m.f.with(t)
	session := rapid.SampledFrom(m.sessions).Draw(t, "session")
	h := m.claims[session]
	if h == nil {
		return
	}
	f.ok(f.Store.Release(f.ctx, session, []persistence.Claim{{Convo: m.convo, Fence: h.fence}}), "release")
	if m.owner == session && m.current == h {
		m.owner = ""
	}
}

// endSession ends a session and starts another.
func (m *model) endSession(t *rapid.T) {
	f := m.f.with(t)
	i := rapid.IntRange(0, len(m.sessions)-1).Draw(t, "session")
	f.ok(f.Store.EndSession(f.ctx, m.sessions[i]), "end a session")
	m.sessions[i] = f.session().ID
}

func (m *model) updateUnread(t *rapid.T) { m.f.with(t).updateUnread(m.convo) }

func (m *model) resetUnread(t *rapid.T) {
	did := rapid.SampledFrom(m.dids).Draw(t, "did")
	seq := rapid.Int64Range(0, m.state.Seq).Draw(t, "seq")
	f, member := m.f.with(t), m.members[did]
	marked, err := f.Store.MarkRead(f.ctx, m.convo, did, seq)
	if member == nil || !member.active {
		equal(f, conversation.CodeOf(err), conversation.NotMember, "the mark of a non-member")
		return
	}
	f.ok(err, "mark as read")
	before := m.unread(did)
	if member.read = max(seq, member.read); m.unread(did) == before {
		seq = 0
	}
	equal(f, marked, seq, "the marked seq")
}

// unread returns the number of messages by others that a member has not read.
func (m *model) unread(did string) (n int64) {
	for _, r := range m.log {
		if r.Kind == conversation.KindApp && r.Sender != did && r.Seq > m.members[did].read {
			n++
		}
	}
	return n
}

// check compares what one of the members sees with the model.
func (m *model) check(t *rapid.T) {
	if m.state.Members.Len() == 0 {
		return // all members have left
	}
	m.checkView(t, rapid.SampledFrom(m.state.Members.List()).Draw(t, "reader"))
}

func (m *model) checkView(t *rapid.T, did string) {
	f := m.f.with(t)
	v, err := f.Store.Convo(f.ctx, m.convo, did)
	f.ok(err, "read the conversation")
	equal(f, v.Unread, m.unread(did), "unread messages")
	equal(f, v.Epoch, m.state.Epoch, "epoch")
	equal(f, v.Creator, m.state.Creator, "creator")
	equal(f, len(v.Members), m.state.Members.Len(), "members")
}

// checkLogs checks the log of each member: it has the expected range, no missing or
// duplicate seq, and one commit per epoch.
func (m *model) checkLogs(t *rapid.T) {
	f := m.f.with(t)
	for _, did := range m.state.Members.List() {
		m.checkView(t, did)
	}
	for _, did := range m.dids {
		member := m.members[did]
		if member == nil {
			_, err := f.Store.Messages(f.ctx, persistence.MessagesQuery{Convo: m.convo, Caller: did, Limit: 1})
			f.failsWith(err, conversation.NotMember, "the log for others")
			continue
		}
		last := m.state.Seq
		if !member.active {
			last = member.left
		}
		p := f.log(m.convo, did)
		equal(f, p.LastSeq, last, "last seq")
		readable := slices.Concat(member.earlier, seqRange(max(member.joined, 1), last))
		f.expectSeqs(p, readable[:min(len(readable), conversation.MaxPage)], "log")
		for _, got := range p.Messages {
			want := m.log[got.Seq-1]
			equal(f, got.ID, want.ID, "id")
			equal(f, got.Kind, want.Kind, "kind")
			equal(f, got.Epoch, want.Epoch, "epoch")
			equal(f, got.Sender, want.Sender, "sender")
			f.sameBytes(got.Ciphertext, want.Ciphertext, "ciphertext")
			equal(f, got.Epoch, m.commitsUpTo(got.Seq), "epoch, which counts the commits")
		}
	}
}

func (m *model) commitsUpTo(seq int64) (n int64) {
	for _, r := range m.log[:seq] {
		if r.Kind == conversation.KindCommit {
			n++
		}
	}
	return n
}
