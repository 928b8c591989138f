package actor

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestStalledCallDoesNotHoldTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unlock := make(chan struct{})
		b := batcher[bool, bool]{
			call: func(locked []bool) ([]bool, error) {
				if locked[0] {
					<-unlock
				}
				return locked, nil
			},
			measure: func(locked bool) (int, int) { return map[bool]int{true: 2, false: 1}[locked], 0 },
			maxRows: maxRows, workers: 2, backlog: appendBacklog, stallAfter: time.Second,
		}
		go func() { _, _ = b.submit(true) }() // call never fails
		synctest.Wait()
		start := time.Now()
		for range 3 {
			_, _ = b.submit(false)
		}
		if took := time.Since(start); took != b.stallAfter {
			t.Errorf("three requests behind a stalled one took %v, want %v", took, b.stallAfter)
		}
		close(unlock)
	})
}

func TestSecondCallStartsWhenEnoughRowsWait(t *testing.T) {
	for sending, enough := range map[int]int{1: 1, 10: 10, 100: appendBacklog + 1} {
		synctest.Test(t, func(t *testing.T) {
			hold, calls := make(chan struct{}), make(chan struct{}, 2)
			b := batcher[int, int]{
				call: func(rows []int) ([]int, error) {
					calls <- struct{}{}
					<-hold
					return rows, nil
				},
				measure: func(rows int) (int, int) { return rows, 0 },
				maxRows: maxRows, workers: 2, backlog: appendBacklog,
			}
			submit := func(rows int) int {
				go func() { _, _ = b.submit(rows) }() // call never fails
				synctest.Wait()
				return len(calls)
			}
			submit(sending)
			for waiting := 1; waiting <= enough; waiting++ {
				if n := submit(1); (n == 2) != (waiting == enough) {
					t.Errorf("%d calls while %d rows wait behind %d, want the second at %d", n, waiting, sending, enough)
				}
			}
			close(hold)
		})
	}
}

// On one CPU, a worker could otherwise start before the other requests of a burst have been submitted.
func TestBurstSharesACall(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const bursts, size = 50, 20
	var calls atomic.Int64
	b := batcher[int, int]{
		call: func(batch []int) ([]int, error) {
			calls.Add(1)
			return batch, nil
		},
		measure: func(int) (int, int) { return 1, 0 }, maxRows: size, workers: 2,
	}
	for range bursts {
		var burst sync.WaitGroup
		for i := range size {
			burst.Go(func() {
				if got, err := b.submit(i); got != i || err != nil {
					t.Errorf("got %d, %v, want %d", got, err, i)
				}
			})
		}
		burst.Wait()
	}
	if n := calls.Load(); n > 3*bursts {
		t.Errorf("%d calls for %d bursts", n, bursts)
	}
}
