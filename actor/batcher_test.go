package actor

import (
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
			measure: func(bool) (int, int) { return 1, 0 },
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
