package push

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// retractions is a database that two nodes share, in which bob has read nothing.
type retractions struct {
	fakeBackend
	nodes []*Notifier

	markMu sync.Mutex
	marked time.Time
}

func startRetracting(t *testing.T) *retractions {
	r := &retractions{}
	for range 2 {
		n := Start(Config{Store: r, Send: r.send, TakeRetractions: r.take, Logger: slog.New(slog.DiscardHandler)})
		t.Cleanup(func() { n.Stop(context.Background()) })
		r.nodes = append(r.nodes, n)
	}
	return r
}

func (r *retractions) take(_ context.Context, _ string, age time.Duration) ([]string, error) {
	r.markMu.Lock()
	defer r.markMu.Unlock()
	if r.marked.IsZero() || time.Since(r.marked) < age {
		return nil, nil
	}
	r.marked = time.Time{}
	return []string{"bob"}, nil
}

func (r *retractions) deleteAt(node int) {
	r.markMu.Lock()
	r.marked = time.Now()
	r.markMu.Unlock()
	r.nodes[node].AddDeletion("c", false)
}

func TestFiftyDeletionsAtTwoNodesNotifyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startRetracting(t)
		for i := range 50 {
			r.deleteAt(i / 25)
			r.expect(t, 500*time.Millisecond)
		}
		r.expect(t, deletionPause+tick, "bob:c:0")
		r.expect(t, 2*maxDeletionDelay)
	})
}

func TestEndlessDeletionsNotifyEveryMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startRetracting(t)
		for range maxDeletionDelay/time.Second - 1 {
			r.deleteAt(0)
			r.expect(t, time.Second)
		}
		r.deleteAt(0)
		r.expect(t, 2*tick, "bob:c:0")
	})
}

func TestADeletionOutlastsAFailureAndAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startRetracting(t)
		r.fail(nil, errors.New("the database is down"))
		r.deleteAt(0)
		r.expect(t, 2*deletionPause)
		r.fail(nil, nil)
		r.expect(t, time.Minute, "bob:c:0")
		r.deleteAt(1)
		r.nodes[1].Stop(t.Context())
		r.expect(t, 0, "bob:c:0")
	})
}

func TestDeletionsAreRepeatedAndNameEdits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const repeat = 35 * time.Second
		sent := make(chan Notification, 4)
		n := Start(Config{
			Store: &fakeBackend{}, RepeatDeletions: repeat, Logger: slog.New(slog.DiscardHandler),
			TakeRetractions: func(context.Context, string, time.Duration) ([]string, error) { return []string{"bob"}, nil },
			Send: func(_ context.Context, _ string, batch []Notification) error {
				sent <- batch[0]
				return nil
			},
		})
		expect := func(want string) {
			t.Helper()
			start, got := time.Now(), <-sent
			if text := fmt.Sprintf("after %v, edited %t, repeated %t", time.Since(start), got.Edited, got.Repeated); text != want {
				t.Errorf("got a notification %s, want one %s", text, want)
			}
		}
		n.AddDeletion("c", true)
		expect("after 5s, edited true, repeated false")
		expect("after 35s, edited true, repeated true")
		n.AddDeletion("c", false)
		n.AddDeletion("c", true)
		expect("after 5s, edited false, repeated false")
		n.Stop(t.Context())
		expect("after 0s, edited false, repeated true")
	})
}
