package events

import (
	"context"
	"errors"
	"sync"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Store wraps a [persistence.Store] and publishes every stored write. A node sends all its writes
// through it, so that actors and direct writes publish in the same way.
type Store struct {
	persistence.Store
	hub *Hub
	// OnMessageStored is called for each stored application message that is not silent, at least once,
	// and for every retry of a message. It must not block, and may be nil.
	OnMessageStored func(convo, sender string, seq int64, at time.Time)
	// OnInvited is like OnMessageStored, for each time at which a conversation has invited accounts, or got a
	// request to join.
	OnInvited func(convo string, at time.Time)
	// Retracts returns Retract for each [persistence.Deletion]. If that is true, OnDeleted is called after the deletion.
	// Both may be nil.
	Retracts  func() bool
	OnDeleted func(convo string, edited bool)

	mu    sync.Mutex
	nodes map[string]bool // the sessions that were live when they were last read
}

// NewStore returns a Store that publishes through hub.
func NewStore(s persistence.Store, hub *Hub) *Store { return &Store{Store: s, hub: hub} }

// Append implements [persistence.Writes].
func (s *Store) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	outcomes, err := s.Store.Append(ctx, batches)
	stored := make([]*conversation.WriteBatch, 0, len(outcomes))
	for i, outcome := range outcomes {
		if outcome == persistence.Appended {
			stored = append(stored, batches[i])
		}
	}
	s.publish(stored...)
	if errors.Is(err, persistence.ErrOutcomeUnknown) {
		for _, wb := range batches {
			s.hub.publisher.add(notification{Convo: wb.Convo, Compare: true})
		}
	}
	return outcomes, err
}

// Lookup implements [persistence.Writes]. An earlier attempt may have stored its write
// without publishing it.
func (s *Store) Lookup(ctx context.Context, convos []string, requests []persistence.RequestKey) ([]*conversation.PriorResult, error) {
	found, err := s.Store.Lookup(ctx, convos, requests)
	for i, prior := range found {
		if prior != nil && convos[i] != "" {
			s.republish(ctx, convos[i], requests[i].Caller, requests[i].Endpoint, prior.Result)
		}
	}
	return found, err
}

// ExecuteDirect implements [persistence.Writes].
func (s *Store) ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	stored := false
	env.Stored = func(wb *conversation.WriteBatch) {
		stored = true
		s.publish(wb)
	}
	result, err := s.Store.ExecuteDirect(ctx, r, env)
	if err == nil && !stored { // an earlier attempt stored the write, but may not have published it
		s.republish(ctx, r.Convo, r.Caller, r.Command.Op(), result)
	}
	if errors.Is(err, persistence.ErrOutcomeUnknown) { // even if the client has disconnected
		s.hub.publisher.add(notification{Convo: r.Convo, Compare: true})
	}
	s.compareIfUnknown(err)
	return result, err
}

// Create implements [persistence.Writes].
func (s *Store) Create(ctx context.Context, c persistence.CreateRequest) (response []byte, repeated bool, err error) {
	response, repeated, err = s.Store.Create(ctx, c)
	switch {
	case err != nil:
		s.compareIfUnknown(err)
	case repeated:
		s.republish(ctx, c.Request.Convo, c.Request.Caller, conversation.OpCreate, conversation.Result{})
	default:
		s.publish(c.Batch)
	}
	return response, repeated, err
}

// DeleteMessages implements [persistence.Deletions].
func (s *Store) DeleteMessages(ctx context.Context, d persistence.Deletion) error {
	d.Retract = s.Retracts != nil && s.Retracts()
	err := s.Store.DeleteMessages(ctx, d)
	if d.Retract && (err == nil || errors.Is(err, persistence.ErrOutcomeUnknown)) {
		s.OnDeleted(d.Convo, d.Edited)
	}
	return err
}

// Claim implements [persistence.Claims]. The former owner may have stored a write without
// publishing it.
func (s *Store) Claim(ctx context.Context, session string, ids []string) ([]persistence.ClaimResult, error) {
	claims, err := s.Store.Claim(ctx, session, ids)
	granted := make([]notification, 0, len(claims))
	for i := range claims {
		if claims[i].Outcome == persistence.ClaimGranted {
			granted = append(granted, notification{Convo: claims[i].Convo, Compare: true})
		}
	}
	s.hub.publisher.add(granted...)
	return claims, err
}

// LiveSessions implements [persistence.Sessions]. Every node calls it regularly. A node whose
// session has ended may not have published everything that it stored.
func (s *Store) LiveSessions(ctx context.Context) ([]persistence.Session, error) {
	sessions, err := s.Store.LiveSessions(ctx)
	if err != nil {
		return nil, err
	}
	live := make(map[string]bool, len(sessions))
	for _, session := range sessions {
		live[session.ID] = true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.nodes {
		if !live[id] {
			s.hub.compareAll()
		}
	}
	s.nodes = live
	return sessions, nil
}

// DeleteAccessTokens implements [persistence.AccessTokens]. It also ends the subscriptions that use
// the tokens.
func (s *Store) DeleteAccessTokens(ctx context.Context, account string, hash []byte) ([]persistence.AccessToken, error) {
	deleted, err := s.Store.DeleteAccessTokens(ctx, account, hash)
	if err == nil {
		s.endSessions(deleted)
	}
	return deleted, err
}

// PublishKeyPackages implements [persistence.Devices].
func (s *Store) PublishKeyPackages(ctx context.Context, p persistence.KeyPackageUpload) (persistence.DeviceChange, error) {
	change, err := s.publishDevices(s.Store.PublishKeyPackages(ctx, p))
	if err == nil && (change.Registered || p.Replace) {
		s.announceDevices(p.Request.Caller)
	}
	return change, err
}

// RemoveDevice implements [persistence.Devices].
func (s *Store) RemoveDevice(ctx context.Context, did, device string) (persistence.DeviceChange, error) {
	return s.publishDevices(s.Store.RemoveDevice(ctx, did, device))
}

func (s *Store) publishDevices(change persistence.DeviceChange, err error) (persistence.DeviceChange, error) {
	if err != nil {
		s.compareIfUnknown(err)
		return persistence.DeviceChange{}, err
	}
	s.endSessions(change.DeletedTokens)
	for _, c := range change.Convos {
		s.hub.publisher.add(notification{Convo: c.Convo, Rev: c.Rev, Updated: true, Devices: true})
	}
	return change, nil
}

// Accept implements [persistence.Joins].
func (s *Store) Accept(ctx context.Context, convo, caller string) error {
	err := s.Store.Accept(ctx, convo, caller)
	if err == nil || errors.Is(err, persistence.ErrOutcomeUnknown) {
		s.hub.publisher.add(notification{Convo: convo, DID: caller, Accepted: err == nil})
	}
	return err
}

func (s *Store) endSessions(deleted []persistence.AccessToken) {
	for _, t := range deleted {
		s.hub.publisher.add(notification{DID: t.DID, Session: t.Hash})
	}
}

// MarkRead implements [persistence.Writes].
func (s *Store) MarkRead(ctx context.Context, convo, caller string, seq int64) (marked int64, err error) {
	marked, err = s.Store.MarkRead(ctx, convo, caller, seq)
	if marked > 0 {
		call := callOf(ctx)
		if call != nil {
			call.read = &Event{Kind: Read, Convo: convo, Seq: marked}
		}
		s.hub.publisher.add(notification{Convo: convo, DID: caller, Kind: Read, Seq: marked, Origin: call.origin()})
	}
	return marked, err
}

// publish publishes stored writes.
func (s *Store) publish(batches ...*conversation.WriteBatch) {
	all := make([]notification, len(batches))
	for i, wb := range batches {
		all[i] = notificationOf(wb)
	}
	s.hub.publisher.add(all...)
	for _, wb := range batches {
		s.notifyOthers(wb)
	}
}

// notifyOthers reports a write to recipients outside its conversation's channel: the callbacks,
// the successor's subscribers, and new members.
func (s *Store) notifyOthers(wb *conversation.WriteBatch) {
	for i := range wb.Rows {
		if r := &wb.Rows[i]; s.OnMessageStored != nil && r.Kind == conversation.KindApp && !r.Silent {
			s.OnMessageStored(wb.Convo, r.Sender, r.Seq, r.At)
		}
	}
	for _, m := range wb.Invitations() {
		if s.OnInvited != nil {
			s.OnInvited(wb.Convo, m.At)
		}
	}
	if wb.ReplacedBy != "" { // the successor has changed, too
		s.hub.publisher.add(notification{Convo: wb.ReplacedBy, Compare: true})
	}
	added := map[string]Kind{}
	for _, m := range wb.Members {
		if m.Joined && !m.Left {
			added[m.DID] = Convo
		}
	}
	for i := range wb.Welcomes {
		for _, r := range wb.Welcomes[i].Recipients {
			if !r.Past || added[r.DID] == "" {
				added[r.DID] = Welcome
			}
		}
	}
	for did, kind := range added {
		s.hub.publisher.add(notification{Convo: wb.Convo, DID: did, Kind: kind})
	}
}

// retryWindow is how long a retry can notify invitees. Beyond it, repeating a request would be a way to
// pester them.
const retryWindow = time.Minute

// republish announces a write that an earlier attempt stored, perhaps without publishing it.
func (s *Store) republish(ctx context.Context, convo, caller string, op conversation.Op, result conversation.Result) {
	s.hub.publisher.add(notification{Convo: convo, Compare: true})
	switch op {
	case conversation.OpSend:
		if s.OnMessageStored != nil {
			at := time.Now()
			if at.Sub(result.At) < retryWindow {
				at = result.At
			}
			s.OnMessageStored(convo, caller, result.Seq, at)
		}
	case conversation.OpCreate, conversation.OpAddMembers: // new members do not receive the conversation's channel yet
		view, err := s.Convo(ctx, convo, caller)
		if err != nil && conversation.CodeOf(err) == "" {
			s.hub.publisher.add(notification{Compare: true})
		}
		for _, m := range view.Members {
			s.hub.publisher.add(notification{Convo: convo, DID: m.DID})
			if s.OnInvited != nil && time.Since(m.JoinedAt) < retryWindow {
				s.OnInvited(convo, m.JoinedAt)
			}
		}
	}
}

// compareIfUnknown makes all hubs look for a write whose response was lost. Canceled requests are
// ignored, because a client could otherwise trigger comparisons on all nodes by disconnecting.
func (s *Store) compareIfUnknown(err error) {
	if errors.Is(err, persistence.ErrOutcomeUnknown) && !errors.Is(err, context.Canceled) {
		s.hub.publisher.add(notification{Compare: true})
	}
}
