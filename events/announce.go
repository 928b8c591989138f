package events

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// This file has the writes to the records beside a conversation's log. store.go has those to the log and the members.

// notify sends an event to those subscriptions of the accounts that watch its kind. A node of a release without the
// kind takes the notification for the end of a session that no subscription has, and so ignores it.
func (s *Store) notify(kind Kind, convo string, accounts ...string) {
	for _, did := range accounts {
		s.hub.publisher.add(notification{Convo: convo, DID: did, Kind: kind, Session: []byte(kind)})
	}
}

// announce calls notify unless err is a refusal, and returns err. After any other error, the write may be stored.
func (s *Store) announce(err error, kind Kind, convo string, accounts ...string) error {
	if conversation.CodeOf(err) == "" {
		s.notify(kind, convo, accounts...)
	}
	return err
}

func (s *Store) announceDevices(did string) { s.notify(Devices, "", did) }

// PutBookmark implements [persistence.Bookmarks]. It sends [Bookmark] to the account.
func (s *Store) PutBookmark(ctx context.Context, convo, caller string, b persistence.Bookmark) error {
	return s.announce(s.Store.PutBookmark(ctx, convo, caller, b), Bookmark, convo, caller)
}

// Mute implements [persistence.Alerts]. It sends [Preferences] to the account.
func (s *Store) Mute(ctx context.Context, convo, caller string, mode persistence.MuteMode) error {
	return s.announce(s.Store.Mute(ctx, convo, caller, mode), Preferences, convo, caller)
}

// Archive implements [persistence.Archiving]. It sends [Preferences] to the account.
func (s *Store) Archive(ctx context.Context, convo, caller string, at time.Time) error {
	return s.announce(s.Store.Archive(ctx, convo, caller, at), Preferences, convo, caller)
}

// Block implements [persistence.Blocks]. It ends the subscriptions to the invitations that it hides,
// and sends [Preferences] for the direct conversation with the blocked account.
func (s *Store) Block(ctx context.Context, caller, blocked string, limit int) ([]persistence.Invitation, error) {
	hidden, err := s.Store.Block(ctx, caller, blocked, limit)
	s.compareIfUnknown(err)
	for _, i := range hidden {
		s.hub.publisher.add(notification{Convo: i.Convo, Compare: true})
	}
	if err != nil {
		return hidden, err
	}
	direct, err := s.DirectConvo(ctx, caller, blocked)
	if direct == "" {
		return hidden, err
	}
	return hidden, s.announce(err, Preferences, direct, caller)
}

// Unblock implements [persistence.Blocks]. It announces the invitations that it reveals.
func (s *Store) Unblock(ctx context.Context, caller, blocked string) ([]persistence.Invitation, error) {
	revealed, err := s.Store.Unblock(ctx, caller, blocked)
	s.compareIfUnknown(err)
	for _, i := range revealed {
		s.hub.publisher.add(notification{Convo: i.Convo, DID: i.DID, Kind: Convo})
	}
	return revealed, err
}

// PutLink implements [persistence.Links]. It sends [Links] to the creator.
func (s *Store) PutLink(ctx context.Context, l persistence.Link) error {
	return s.announce(s.Store.PutLink(ctx, l), Links, "", l.Creator)
}

// DeleteLink implements [persistence.Links]. It sends [Links] to those who have answered the link.
func (s *Store) DeleteLink(ctx context.Context, creator string, key []byte) error {
	admins, err := s.LinkAdmins(ctx, creator, key)
	if err != nil {
		return err
	}
	return s.announce(s.Store.DeleteLink(ctx, creator, key), Links, "", append(admins, creator)...)
}

// RefuseJoinRequest implements [persistence.Links]. It sends [Links] to those who answer the link.
func (s *Store) RefuseJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	admins, err := s.LinkAdmins(ctx, creator, key)
	if err != nil {
		return err
	}
	return s.announce(s.Store.RefuseJoinRequest(ctx, creator, key, account), Links, "", append(admins, creator)...)
}

// WithdrawJoinRequest implements [persistence.Links]. It sends [Links] to the account, and to those who answer the link.
func (s *Store) WithdrawJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	admins, err := s.LinkAdmins(ctx, creator, key)
	if err != nil {
		return err
	}
	return s.announce(s.Store.WithdrawJoinRequest(ctx, creator, key, account), Links, "", append(admins, creator, account)...)
}

// RequestToJoin implements [persistence.Links]. It sends [Links] to those who answer the link and calls OnInvited,
// unless the request is repeated.
func (s *Store) RequestToJoin(ctx context.Context, r persistence.JoinRequest) (persistence.JoinState, error) {
	admins, err := s.LinkAdmins(ctx, r.Creator, r.Key)
	if err != nil {
		return persistence.JoinState{}, err
	}
	state, err := s.Store.RequestToJoin(ctx, r)
	if isNew, _ := state.Admit(); !isNew {
		return state, err
	}
	if s.OnInvited != nil {
		s.OnInvited(state.Convo, r.CreatedAt) // the notifier reads whether the request was stored
	}
	return state, s.announce(err, Links, "", append(admins, r.Creator)...)
}

// CreateHistoryRequest implements [persistence.HistoryRequests]. Like the other changes of a request,
// it sends [Devices] to the account, even after an error, whose outcome may be unknown.
func (s *Store) CreateHistoryRequest(ctx context.Context, did string, r persistence.HistoryRequest) error {
	defer s.announceDevices(did)
	return s.Store.CreateHistoryRequest(ctx, did, r)
}

// UpdateHistoryRequest implements [persistence.HistoryRequests].
func (s *Store) UpdateHistoryRequest(ctx context.Context, did string, u persistence.HistoryUpdate) error {
	defer s.announceDevices(did)
	return s.Store.UpdateHistoryRequest(ctx, did, u)
}

// DeleteHistoryRequest implements [persistence.HistoryRequests].
func (s *Store) DeleteHistoryRequest(ctx context.Context, did, id string) error {
	defer s.announceDevices(did)
	return s.Store.DeleteHistoryRequest(ctx, did, id)
}

// ServiceTokens is the session of subscriptions that were opened with a service token.
const ServiceTokens = "service tokens"

// RevokeTokens implements [persistence.Revocations]. It also ends the subscriptions of did that were
// opened with a service token.
func (s *Store) RevokeTokens(ctx context.Context, did string, until int64) error {
	err := s.Store.RevokeTokens(ctx, did, until)
	if err == nil {
		s.hub.publisher.add(notification{DID: did, Session: []byte(ServiceTokens)})
	}
	return err
}

// DeleteOtherAccessTokens implements [persistence.Revocations]. It also ends the subscriptions that use
// the tokens.
func (s *Store) DeleteOtherAccessTokens(ctx context.Context, account string, keep []byte) ([]persistence.AccessToken, error) {
	deleted, err := s.Store.DeleteOtherAccessTokens(ctx, account, keep)
	if err == nil {
		s.endSessions(deleted)
	}
	return deleted, err
}

// PutNotice implements [persistence.Notices]. It sends [Convo] for a late deletion, which no message announces.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) (int64, error) {
	rev, err := s.Store.PutNotice(ctx, convo, kind, n)
	s.compareIfUnknown(err)
	if err == nil && rev > 0 {
		s.hub.publisher.add(notification{Convo: convo, Rev: rev, Updated: true})
	}
	return rev, err
}
