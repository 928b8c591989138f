package main

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"catbird/actor"
	"catbird/conversation"
	"catbird/persistence"
)

// trustedSession is a session that is always trusted.
type trustedSession struct{ id string }

func (s *trustedSession) ID() string               { return s.id }
func (s *trustedSession) Trusted(t time.Time) bool { return !t.IsZero() }

// fixedSession always returns the same session as the current one.
type fixedSession struct{ session actor.Session }

func (f fixedSession) Current() actor.Session { return f.session }

// claimOnlyStore grants every claim, with a conversation of ten members, and stores nothing. That
// is enough for actor-memory.
type claimOnlyStore struct {
	actor.Store // nil; its other methods are never called
}

func (claimOnlyStore) Claim(_ context.Context, _ string, ids []string) ([]persistence.ClaimResult, error) {
	out := make([]persistence.ClaimResult, len(ids))
	for i, id := range ids {
		members := make([]string, 10)
		for m := range members {
			members[m] = fmt.Sprintf("did:plc:%016x%08d", xxhash.Sum64String(id), m)
		}
		out[i] = persistence.ClaimResult{
			Convo: id, Outcome: persistence.ClaimGranted, Fence: 1,
			State: conversation.State{Epoch: 3, Seq: 7, Creator: members[0], Members: conversation.Members{}.With(time.Now(), members...)},
		}
	}
	return out, nil
}

func (claimOnlyStore) Release(context.Context, string, []persistence.Claim) error { return nil }
func (claimOnlyStore) UpdateUnread(context.Context, []string) error               { return nil }
func (claimOnlyStore) Append(context.Context, []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	return nil, persistence.ErrUnavailable
}

func (claimOnlyStore) Lookup(context.Context, []string, []persistence.RequestKey) ([]*conversation.PriorResult, error) {
	return nil, persistence.ErrUnavailable
}

// newLoadedRegistry returns a new registry with n conversations in memory.
func newLoadedRegistry(ctx context.Context, n int) (*actor.Registry, error) {
	r := actor.NewRegistry(actor.Config{
		Store: claimOnlyStore{}, Sessions: fixedSession{&trustedSession{"bench"}}, Logger: slog.New(slog.DiscardHandler), MaxActors: n,
	})
	var work errgroup.Group
	work.SetLimit(64)
	for i := range n {
		work.Go(func() error { return r.Load(ctx, convoID(i)) })
	}
	if err := work.Wait(); err != nil {
		r.Kill()
		return nil, fmt.Errorf("load conversations: %w", err)
	}
	return r, nil
}

func convoID(i int) string { return fmt.Sprintf("%032x", i) }

func liveHeap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// memoryPerActor measures the memory of an idle conversation of ten members.
func (s *suite) memoryPerActor(ctx context.Context) ([]result, error) {
	n := reduced(s.Actors)
	before, goroutines := liveHeap(), runtime.NumGoroutine()
	r, err := newLoadedRegistry(ctx, n)
	if err != nil {
		return nil, err
	}
	after, running := liveHeap(), runtime.NumGoroutine()
	per := float64(after-before) / float64(n)
	row := result{
		Name: "memory of an idle active conversation of 10", Target: "< 1024 B", Ratio: per / 1024,
		Catbird: fmt.Sprintf("%.0f B", per), Baseline: "1 KiB", Valid: r.Active() == n, Missed: per >= 1024,
		Notes: fmt.Sprintf("%d in one process, %d additional goroutines", r.Active(), running-goroutines),
	}
	stop, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return []result{row}, r.Stop(stop)
}
