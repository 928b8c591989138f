package backlog

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestCPUFollowsTheQueueOfGoroutines(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var cpu CPU
	await := func(what string, holds func(time.Duration) bool) {
		t.Helper()
		for deadline := time.Now().Add(30 * time.Second); !holds(cpu.Age()); runtime.Gosched() {
			if time.Now().After(deadline) {
				t.Fatalf("the age is %v, want %s", cpu.Age(), what)
			}
		}
	}
	const slice = time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var busy sync.WaitGroup
	addBusy := func(count int) {
		for range count {
			busy.Go(func() {
				for ; ctx.Err() == nil; runtime.Gosched() {
					for start := time.Now(); time.Since(start) < slice; {
						continue
					}
				}
			})
		}
	}

	addBusy(MinCalls / 2)
	for range 3 {
		if runtime.Gosched(); cpu.Age() != 0 {
			t.Errorf("a short queue has the age %v", cpu.Age())
		}
	}
	addBusy(MinCalls)
	await("most of the time for one pass through the queue", func(age time.Duration) bool { return age >= MinCalls*slice/2 })
	stop()
	busy.Wait()
	await("almost 0 once the queue is empty", func(age time.Duration) bool { return age < 10*slice })
}
