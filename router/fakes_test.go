package router

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
)

// fakeDispatcher calls its functions. Functions that are nil panic.
type fakeDispatcher struct {
	execute func(ctx context.Context, r *conversation.Request) (conversation.Result, error)
	epoch   func(ctx context.Context, convo, caller string) (int64, error)
}

func (d fakeDispatcher) Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
	return d.execute(ctx, r)
}

func (d fakeDispatcher) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	return d.epoch(ctx, convo, caller)
}

func (d fakeDispatcher) CountPath(context.Context, conversation.Op, string) {}

// failingDispatcher returns a dispatcher whose methods return err.
func failingDispatcher(err error) fakeDispatcher {
	return fakeDispatcher{
		execute: func(context.Context, *conversation.Request) (conversation.Result, error) {
			return conversation.Result{}, err
		},
		epoch: func(context.Context, string, string) (int64, error) { return 0, err },
	}
}

// fakeStore is a Store with some methods replaced.
type fakeStore struct {
	Store
	messages func(q persistence.MessagesQuery) (persistence.MessagesPage, error)
	commits  func(q persistence.CommitsQuery) (persistence.CommitsPage, error)
	reset    func() error
	create   func() error
	publish  func() error
}

func (fakeStore) Backlog() time.Duration { return 0 }

func (s fakeStore) Messages(ctx context.Context, q persistence.MessagesQuery) (persistence.MessagesPage, error) {
	if s.messages != nil {
		return s.messages(q)
	}
	return s.Store.Messages(ctx, q)
}

func (s fakeStore) Commits(ctx context.Context, q persistence.CommitsQuery) (persistence.CommitsPage, error) {
	if s.commits != nil {
		return s.commits(q)
	}
	return s.Store.Commits(ctx, q)
}

func (s fakeStore) RemovedDevices(ctx context.Context, did string) ([]string, error) {
	if s.Store == nil {
		return nil, nil
	}
	return s.Store.RemovedDevices(ctx, did)
}

func (s fakeStore) MarkRead(ctx context.Context, convo, caller string, seq int64) (int64, error) {
	if s.reset != nil {
		return 0, s.reset()
	}
	return s.Store.MarkRead(ctx, convo, caller, seq)
}

func (s fakeStore) Create(ctx context.Context, r persistence.CreateRequest) ([]byte, bool, error) {
	if s.create != nil {
		return nil, false, s.create()
	}
	return s.Store.Create(ctx, r)
}

func (s fakeStore) PublishKeyPackages(ctx context.Context, p persistence.KeyPackageUpload) (persistence.DeviceChange, error) {
	if s.publish != nil {
		return persistence.DeviceChange{}, s.publish()
	}
	return s.Store.PublishKeyPackages(ctx, p)
}

// fakeVerifier accepts any token and uses it as the caller.
type fakeVerifier struct {
	Verifier // nil: there are no access tokens
	err      error
}

func (fakeVerifier) Origin(context.Context, string) (*persistence.TokenOrigin, error) {
	return &persistence.TokenOrigin{}, nil
}

func (v fakeVerifier) Verify(_ context.Context, token, _ string, admit func(auth.Caller) error) (auth.Caller, error) {
	switch {
	case v.err != nil:
		return auth.Caller{}, v.err
	case token == "":
		return auth.Caller{}, conversation.NewError(conversation.AuthenticationRequired, "no token")
	case admit == nil:
		return auth.Caller{DID: token}, nil
	}
	return auth.Caller{DID: token}, admit(auth.Caller{DID: token})
}

func (fakeVerifier) Recheck(context.Context, string, string) error { return nil }
