package rebalance

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"catbird/cluster"
	"catbird/internal/ctxwait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// simulation is a cluster behind a round-robin load balancer.
type simulation struct {
	mu       sync.Mutex
	counts   []int // subscriptions, by node
	balanced int   // the load balancer knows this many nodes
	moved    int
}

type node struct {
	*simulation
	index int
}

func (n node) Subscriptions() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.counts[n.index]
}

func (n node) Move(count int, _ time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for range count {
		n.moved++
		n.counts[n.index]--
		n.counts[n.moved%n.balanced]++
	}
}

func (n node) compare(int) map[cluster.Incarnation]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	others := map[cluster.Incarnation]int{}
	for i, count := range n.counts {
		if i != n.index {
			others[cluster.Incarnation{Name: strconv.Itoa(i)}] = count
		}
	}
	return others
}

// start adds a node for each count. It runs until ctx is done.
func (s *simulation) start(ctx context.Context, counts ...int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, count := range counts {
		n := node{s, len(s.counts)}
		s.counts = append(s.counts, count)
		b := New(n, n.compare, slog.New(slog.DiscardHandler))
		go func() {
			for ctxwait.Sleep(ctx, Interval) {
				_ = b.Run(ctx) // never fails
			}
		}()
	}
}

// after returns the subscriptions after d, and how many have moved by then.
func (s *simulation) after(d time.Duration) (counts []int, moved int) {
	<-time.After(d)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.counts), s.moved
}

func TestANewNodeFillsGradually(t *testing.T) {
	for _, old := range []int{1, 3, 10} {
		synctest.Test(t, func(t *testing.T) {
			s := &simulation{balanced: old + 1}
			s.start(t.Context(), slices.Repeat([]int{8000}, old)...)
			if _, moved := s.after(time.Hour); moved != 0 {
				t.Errorf("%d equal nodes have moved %d subscriptions", old, moved)
			}
			s.start(t.Context(), 0)
			if _, moved := s.after(10 * time.Second); moved == 0 || moved > old*8000/20 {
				t.Errorf("%d nodes have moved %d subscriptions in 10 s, want up to 5%%", old, moved)
			}
			counts, moved := s.after(5 * time.Minute)
			if counts[old] < slices.Max(counts)*4/5 {
				t.Errorf("the subscriptions are %v after five minutes", counts)
			}
			if _, later := s.after(time.Hour); later != moved {
				t.Errorf("%d more subscriptions have moved at %v", later-moved, counts)
			}
		})
	}
}

func TestMovingEndsIfTheNewNodeGetsNoClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &simulation{balanced: 2}
		s.start(t.Context(), 8000, 8000, 0)
		_, moved := s.after(newFor + Interval)
		if _, later := s.after(time.Hour); moved == 0 || later != moved {
			t.Errorf("%d subscriptions have moved in ten minutes, and %d more afterwards", moved, later-moved)
		}
	})
}

func TestFewSubscriptionsStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &simulation{balanced: 2}
		s.start(t.Context(), minGap, 0)
		if _, moved := s.after(time.Hour); moved != 0 {
			t.Errorf("%d subscriptions have moved", moved)
		}
	})
}
