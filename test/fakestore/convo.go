package fakestore

import (
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// convo is a conversation with its log, its members and its idempotency records.
type convo struct {
	state     conversation.State
	group     conversation.StoredGroup
	session   string // the session that has claimed it; "" for none
	fence     int64
	rev       int64 // the number of writes
	unreadSeq int64 // the seq up to which unread counts are complete

	rows    []conversation.Row
	ids     map[string]conversation.Result // of all changes, by ID
	order   []string                       // IDs in the order in which they were stored
	records map[recordKey]conversation.IdempotencyRecord
	byID    map[string]conversation.IdempotencyRecord
	members map[string]*member
}

type recordKey struct {
	caller string
	op     conversation.Op
	key    string
}

type member struct {
	active bool
	read   int64 // the seq up to which the member has read, or of the row that added it
}

// Seed stores a conversation at epoch 0.
func (s *Store) Seed(id, creator string, members ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.insert(id, conversation.State{Creator: creator, Members: conversation.Members{}.With(time.Time{}, append(members, creator)...)})
}

func (s *Store) insert(id string, state conversation.State) *convo {
	c := &convo{state: state, members: map[string]*member{}}
	for _, did := range state.Members.List() {
		c.members[did] = &member{active: true}
	}
	s.convos[id] = c
	return c
}

// AddKeyPackage stores a key package, which one change can use.
func (s *Store) AddKeyPackage(did string, hash []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.packages[packageKey{did, string(hash)}] = true
}

// owner returns the owner of c. The second result is false if no live session has claimed it.
func (s *Store) owner(c *convo) (persistence.Owner, bool) {
	session := s.liveSession(c.session)
	if session == nil {
		return persistence.Owner{}, false
	}
	return persistence.Owner{Session: session.ID, Node: session.Node, Address: session.Address, Fence: c.fence}, true
}

// apply stores a batch that was checked.
func (s *Store) apply(id string, c *convo, wb *conversation.WriteBatch, next conversation.State) {
	for _, m := range wb.Members {
		row := c.members[m.DID]
		if m.Joined {
			row = &member{active: true, read: m.JoinedSeq}
			c.members[m.DID] = row
		}
		if m.Left && row != nil {
			row.active = false
		}
	}
	for _, n := range wb.KeyPackageUses {
		key := useKey{n.Caller, n.Owner}
		s.uses[key] = append(s.uses[key], use{time.Now(), n.Count})
	}
	for _, p := range wb.KeyPackages {
		s.packages[packageKey{p.DID, string(p.Hash)}] = false
	}
	if c.unreadSeq == wb.Base.Seq && wb.LastMessage.IsZero() { // no new messages
		c.unreadSeq = wb.Seq
	}
	c.state = next
	c.rev++
	c.storeGroup(wb.Group)
	if !s.discards {
		c.remember(wb)
	}
	if s.onCommit != nil {
		s.onCommit(id, c.state)
	}
}

func (c *convo) remember(wb *conversation.WriteBatch) {
	if c.ids == nil {
		c.ids = map[string]conversation.Result{}
		c.records = map[recordKey]conversation.IdempotencyRecord{}
		c.byID = map[string]conversation.IdempotencyRecord{}
	}
	c.rows = append(c.rows, wb.Rows...)
	c.order = append(c.order, wb.IDs...)
	for _, r := range wb.Rows {
		c.ids[r.ID] = conversation.Result{ID: r.ID, Epoch: r.Epoch, Seq: r.Seq, At: r.At}
	}
	for _, r := range wb.Records {
		c.ids[r.ID] = r.Result
		c.byID[r.ID] = r
		if r.Key != "" {
			c.records[recordKey{r.Caller, r.Endpoint, r.Key}] = r
		}
	}
}

// lookup finds the result of an earlier request, by its idempotency key or its ID.
func (c *convo) lookup(request persistence.RequestKey) *conversation.PriorResult {
	if c == nil {
		return nil
	}
	r, ok := c.records[recordKey{request.Caller, request.Endpoint, request.Key}]
	if !ok {
		r, ok = c.byID[request.ID]
	}
	if ok {
		return &conversation.PriorResult{Result: r.Result, Digest: r.Digest, Response: r.Response}
	}
	for _, id := range conversation.KeyedIDs(request.ID, time.Now()) {
		if res, ok := c.ids[id]; ok {
			return &conversation.PriorResult{Result: res, Digest: c.digestOf(id, request)}
		}
	}
	return nil
}

// digestOf returns the digest of a message whose ID is derived from its idempotency key.
func (c *convo) digestOf(id string, request persistence.RequestKey) []byte {
	i := slices.IndexFunc(c.rows, func(r conversation.Row) bool { return r.ID == id && r.Kind == conversation.KindApp })
	if request.Key == "" || i < 0 {
		return nil
	}
	r := c.rows[i]
	return conversation.DigestOf(conversation.Send{
		Ciphertext: r.Ciphertext, Epoch: r.Epoch, ClientID: r.ClientID, EmbedType: r.EmbedType, EmbedURI: r.EmbedURI,
	})
}

// containsChangeOf reports whether any change in a batch is already stored.
func (c *convo) containsChangeOf(wb *conversation.WriteBatch) bool {
	for _, id := range wb.IDs {
		for _, id := range conversation.KeyedIDs(id, wb.At) {
			if _, ok := c.ids[id]; ok {
				return true
			}
		}
	}
	for _, r := range wb.Records {
		if _, ok := c.records[recordKey{r.Caller, r.Endpoint, r.Key}]; ok && r.Key != "" {
			return true
		}
	}
	return false
}

// appsByOthers returns the number of application messages not sent by did that have a seq in
// (after, to].
func (c *convo) appsByOthers(did string, after, to int64) (n int64) {
	i, _ := slices.BinarySearchFunc(c.rows, after+1, func(r conversation.Row, seq int64) int { return int(r.Seq - seq) })
	for _, r := range c.rows[i:] {
		if r.Seq <= to && r.Kind == conversation.KindApp && r.Sender != did {
			n++
		}
	}
	return n
}
