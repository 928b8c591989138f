package backlog

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// probeInterval is the shortest time between two counts of the queue.
	probeInterval = 10 * time.Millisecond
	// probeLifetime is how long after its end a probe still describes the queue.
	probeLifetime = 100 * time.Millisecond
)

// CPU measures the queue of this process's goroutines that are ready to run. While the queue is long and somebody asks,
// it sends probes through it. Its zero value is ready, and it is safe for concurrent use.
type CPU struct {
	mu      sync.Mutex
	counted time.Time     // when the queue was last counted, which is also when the latest probe started
	probing bool          // that probe still waits
	wait    time.Duration // of the last probe that has ended
}

// Age returns how long a goroutine waits for a CPU, or 0 if fewer than MinCalls are waiting.
func (c *CPU) Age() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	since := now.Sub(c.counted)
	if c.probing {
		return max(c.wait, since)
	}
	if since > probeInterval {
		c.counted, c.probing = now, runnable() >= MinCalls
		if !c.probing || since > c.wait+probeLifetime {
			c.wait = 0
		}
		if c.probing {
			go c.probe()
		}
	}
	return c.wait
}

func runnable() uint64 {
	count := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(count)
	return count[0].Value.Uint64()
}

func (c *CPU) probe() {
	runtime.Gosched() // moves to the end of the queue, like a goroutine whose connection has received data
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probing, c.wait = false, time.Since(c.counted)
}
