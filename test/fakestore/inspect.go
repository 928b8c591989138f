package fakestore

import (
	"fmt"
	"slices"

	"catbird/conversation"
)

// State returns the state of a conversation.
func (s *Store) State(convo string) conversation.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.convos[convo].state
}

// Owner returns the session that has claimed a conversation, even if it has ended, and
// the fence. The session is "" if there is no claim.
func (s *Store) Owner(convo string) (session string, fence int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.convos[convo]
	return c.session, c.fence
}

// Sessions returns the IDs of all sessions that have not ended.
func (s *Store) Sessions() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []string
	for id, ses := range s.sessions {
		if !ses.ended {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// Log returns the log of a conversation.
func (s *Store) Log(convo string) []conversation.Row {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.convos[convo].rows)
}

// Count returns how many times the change with the given ID was stored.
func (s *Store) Count(convo, id string) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stored := range s.convos[convo].order {
		if stored == id {
			n++
		}
	}
	return n
}

// Unread returns a member's unread count as of the last UpdateUnread.
func (s *Store) Unread(convo, did string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.convos[convo]
	if m := c.members[did]; m != nil {
		return c.appsByOthers(did, m.read, c.unreadSeq)
	}
	return 0
}

// Check returns an error unless the log of a conversation has one commit for each epoch,
// no missing or duplicate seq, no change that was stored twice, and the same epoch and
// seq as the conversation.
func (s *Store) Check(convo string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.convos[convo]
	var epoch, seq int64
	for _, r := range c.rows {
		if seq++; r.Seq != seq {
			return fmt.Errorf("%s: row %s has seq %d, want %d", convo, r.ID, r.Seq, seq)
		}
		if r.Kind == conversation.KindCommit {
			epoch++
		}
		if r.Epoch != epoch {
			return fmt.Errorf("%s: row %s, a %s at seq %d, has epoch %d, want %d", convo, r.ID, r.Kind, r.Seq, r.Epoch, epoch)
		}
	}
	if c.state.Epoch != epoch || c.state.Seq != seq {
		return fmt.Errorf("%s: the conversation is at epoch %d, seq %d, but its log is at epoch %d, seq %d", convo, c.state.Epoch, c.state.Seq, epoch, seq)
	}
	seen := map[string]bool{}
	for _, id := range c.order {
		if seen[id] {
			return fmt.Errorf("%s: change %s was stored twice", convo, id)
		}
		seen[id] = true
	}
	return nil
}
