package backlog

import (
	"math"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// probeInterval is the shortest time between two counts of the queue.
	probeInterval = 10 * time.Millisecond
	// smoothing is the time constant of the average. It hides short bursts, such as one message to a large group.
	smoothing = 250 * time.Millisecond
)

// CPU measures the queue of this process's goroutines that are ready to run. While the queue is long and somebody asks,
// it sends probes through it. Its zero value is ready, and it is safe for concurrent use.
type CPU struct {
	mu      sync.Mutex
	average time.Duration // as of updated
	updated time.Time
	probing bool // a probe has been waiting since updated
}

// Age returns a moving average of how long goroutines wait for a CPU. The wait counts as 0 while fewer than MinCalls
// are waiting.
func (c *CPU) Age() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !c.probing && now.Sub(c.updated) > probeInterval {
		c.average, c.updated = c.averageAt(now), now
		if c.probing = runnable() >= MinCalls; c.probing {
			go c.probe()
		}
	}
	return max(c.average, c.averageAt(now))
}

func (c *CPU) averageAt(now time.Time) time.Duration {
	elapsed, wait := now.Sub(c.updated), time.Duration(0)
	if c.probing {
		wait = elapsed
	}
	return wait + time.Duration(float64(c.average-wait)*math.Exp(-float64(elapsed)/float64(smoothing)))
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
	now := time.Now()
	c.average, c.updated, c.probing = c.averageAt(now), now, false
}
