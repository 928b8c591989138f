package actor

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/internal/ctxwait"
)

const callTime = 2 * time.Millisecond

// pacedLoad is a batcher whose calls take callTime, and what its callers have measured.
type pacedLoad struct {
	batcher[struct{}, struct{}]
	stats       sync.Mutex
	calls, rows int
	slowest     time.Duration
}

func newPacedLoad(t *testing.T, p *pacer) *pacedLoad {
	l := &pacedLoad{}
	l.batcher = batcher[struct{}, struct{}]{
		call: func(batch []struct{}) ([]struct{}, error) {
			ctxwait.Sleep(t.Context(), callTime)
			l.stats.Lock()
			defer l.stats.Unlock()
			l.calls, l.rows = l.calls+1, l.rows+len(batch)
			return batch, nil
		},
		measure: func(struct{}) (int, int) { return 1, 0 },
		maxRows: maxRows, workers: 2, backlog: appendBacklog, pacer: p,
	}
	return l
}

func (l *pacedLoad) send() {
	start := time.Now()
	_, _ = l.submit(struct{}{}) // call never fails
	l.stats.Lock()
	defer l.stats.Unlock()
	l.slowest = max(l.slowest, time.Since(start))
}

// sendEvery starts n requests at a fixed interval and waits for them.
func (l *pacedLoad) sendEvery(t *testing.T, interval time.Duration, n int) {
	var wg sync.WaitGroup
	for range n {
		wg.Go(l.send)
		ctxwait.Sleep(t.Context(), interval)
	}
	wg.Wait()
}

func TestBusyNodeWaitsForLargerBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain, paced := newPacedLoad(t, nil), newPacedLoad(t, &pacer{})
		for _, l := range []*pacedLoad{plain, paced} {
			l.sendEvery(t, callTime/5, 2000)
		}
		if paced.calls*2 > plain.calls || paced.slowest > maxPace+2*callTime {
			t.Errorf("%d calls instead of %d, and the slowest request took %v", paced.calls, plain.calls, paced.slowest)
		}

		paced.slowest = 0
		paced.sendEvery(t, 2*callTime, 10)
		if paced.slowest != callTime {
			t.Errorf("a lone request after the load took %v, want %v", paced.slowest, callTime)
		}
	})
}

// An actor submits its next batch only after the last one, so waiting for more would be in vain.
func TestBusyConversationsAreNotPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPacedLoad(t, &pacer{})
		l.measure = func(struct{}) (int, int) { return fullBatch / 2, 0 }
		var wg sync.WaitGroup
		for range 2 {
			wg.Go(func() {
				for range 100 {
					l.send()
					ctxwait.Sleep(t.Context(), callTime/2)
				}
			})
			ctxwait.Sleep(t.Context(), callTime/4)
		}
		wg.Wait()
		if l.slowest > 2*callTime {
			t.Errorf("the slowest request took %v, want at most two calls", l.slowest)
		}
	})
}

func TestLightLoadIsNotPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newPacedLoad(t, &pacer{})
		l.sendEvery(t, callTime*2/3, 1000)
		if l.slowest > 2*callTime {
			t.Errorf("the slowest request took %v, want at most two calls", l.slowest)
		}
	})
}

// Clients that wait for their responses cannot fill a batch that is larger than their number.
// Here a call costs no CPU, so pacing gains nothing, and this is the most that it can lose.
func TestFewClientsKeepMostOfTheirThroughput(t *testing.T) {
	for _, clients := range []int{1, 2, 4, 8, 16, 64} {
		synctest.Test(t, func(t *testing.T) {
			plain, paced := newPacedLoad(t, nil), newPacedLoad(t, &pacer{})
			for _, l := range []*pacedLoad{plain, paced} {
				var wg sync.WaitGroup
				end := time.Now().Add(500 * callTime)
				for i := range clients {
					wg.Go(func() {
						for n := i; time.Now().Before(end); n += 3 {
							l.send()
							ctxwait.Sleep(t.Context(), time.Duration(1+n%7)*callTime/8)
						}
					})
				}
				wg.Wait()
			}
			if paced.rows*4 < plain.rows*3 {
				t.Errorf("%d clients sent %d requests, and %d without pacing", clients, paced.rows, plain.rows)
			}
		})
	}
}
