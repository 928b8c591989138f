package traffic

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// sampleOf returns a sample of two seconds, during which load runs.
func sampleOf(t *testing.T, c *Counter, load func()) (r Report) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		time.AfterFunc(time.Second, load)
		var err error
		if r, err = c.Sample(ctx); err != nil {
			t.Fatal(err)
		}
	})
	return r
}

func TestSampleCountsItsOwnRequestsAndAllQueuedWrites(t *testing.T) {
	var c Counter
	hot, stuck := Source{"hot", "alice"}, Source{"stuck", "bob"}
	c.Count(Request{Source: hot})
	c.Enqueue(stuck)
	c.Enqueue(stuck)
	got := sampleOf(t, &c, func() {
		c.Enqueue(hot)
		c.Dequeue(hot)
		c.Count(Request{Source: hot, Write: true})
		c.Count(Request{Source: hot, Failed: true})
		c.Count(Request{Account: "alice"})
		c.Count(Request{Failed: true})
	})
	want := Report{
		Seconds: 2, Total: Row{Counts: Counts{4, 1, 2, 0, 0}, Queue: 2},
		Conversations: []Row{{ID: "hot", Counts: Counts{2, 1, 1, 0, 0}}, {ID: "stuck", Queue: 2}},
		Accounts:      []Row{{ID: "alice", Counts: Counts{3, 1, 1, 0, 0}}, {ID: "bob", Queue: 2}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	c.Dequeue(stuck)
	c.Dequeue(stuck)
	if len(c.queued) != 0 || len(c.samples) != 0 || c.sampling.Load() {
		t.Errorf("left behind: %v and %v", c.queued, c.samples)
	}
}

// The busy conversation appears only after others have filled the sample.
func TestMemoryIsBoundedAndTheBusiestIsFound(t *testing.T) {
	const requests, late, every = 60_000, 10_000, 100
	var c Counter
	c.Enqueue(Source{"stuck", "bob"})
	largest := 0
	r := sampleOf(t, &c, func() {
		for i := range requests {
			id := fmt.Sprint(i)
			if i >= late && i%every == 0 {
				id = "hot"
			}
			c.Count(Request{Source: Source{id, id}})
			c.mu.Lock()
			largest = max(largest, len(c.samples[0].convos), len(c.samples[0].accounts))
			c.mu.Unlock()
		}
	})
	if largest != maxEntries {
		t.Errorf("the sample had up to %d entries, want %d", largest, maxEntries)
	}
	const sent = (requests - late) / every
	for _, rows := range [][]Row{r.Conversations, r.Accounts} {
		if first := rows[0]; first.ID != "hot" || first.Requests > sent || first.Requests < sent-requests/maxEntries {
			t.Errorf("the first row is %+v, want about %d requests", first, sent)
		}
		if len(rows) != maxRows+1 || !slices.ContainsFunc(rows, func(r Row) bool { return r.Queue == 1 }) {
			t.Errorf("%d rows, want %d and the one with a queue", len(rows), maxRows)
		}
	}
}

func TestConcurrentSamplesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Counter
		ctx, cancel := context.WithCancel(t.Context())
		for range maxSamples {
			go func() {
				if r, err := c.Sample(ctx); err != nil || r.Total.Requests != 1 {
					t.Errorf("got %+v, %v, want one request", r, err)
				}
			}()
		}
		synctest.Wait()
		if _, err := c.Sample(ctx); !errors.Is(err, ErrBusy) {
			t.Errorf("one more sample: %v", err)
		}
		c.Count(Request{})
		cancel()
		synctest.Wait()
		if _, err := c.Sample(ctx); err != nil {
			t.Errorf("after the others have ended: %v", err)
		}
	})
}

func TestReportHasTheSlowestOfManyQuietConversations(t *testing.T) {
	counted := tally{}
	for i := range 3 * maxRows {
		for range 2 {
			counted.add(fmt.Sprint(i), Request{Duration: time.Millisecond})
		}
	}
	counted.add("slow", Request{Duration: time.Second})
	rows := busiest(counted, map[string]int{"stuck": 1})
	if len(rows) != 2*maxRows+1 || rows[maxRows].ID != "stuck" || rows[maxRows+1].ID != "slow" || rows[maxRows+1].MaxSeconds != 1 {
		t.Errorf("got %d rows, and after the busiest %+v", len(rows), rows[maxRows:maxRows+2])
	}
}

// requestCost is a node's CPU time for a cheap request (docs/performance.md).
const requestCost = 200 * time.Microsecond

// cpuTime includes the garbage collector, and excludes other processes.
func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkRequest fails if counting takes 1% of requestCost. Every request is a write, and the time includes the
// report of each sample.
func BenchmarkRequest(b *testing.B) {
	const requestsPerSample = 6000 // two seconds with 90,000 daily users
	for _, c := range []struct {
		name         string
		samples, ids int
	}{{"unwatched", 0, 1000}, {"watched", 1, 1000}, {"watched, no id repeats", 1, requestsPerSample}} {
		b.Run(c.name, func(b *testing.B) {
			sources := make([]Source, c.ids)
			for i := range sources {
				sources[i] = Source{fmt.Sprintf("%064x", i), fmt.Sprintf("did:plc:%024d", i)}
			}
			var counter Counter
			var running *sample
			before := cpuTime(b)
			for i := 0; b.Loop(); i++ {
				if c.samples > 0 && i%requestsPerSample == 0 {
					if running != nil {
						convos, accounts, _ := counter.end(running)
						busiest(running.convos, convos)
						busiest(running.accounts, accounts)
					}
					running, _ = counter.begin() // no other is running
				}
				s := sources[i%len(sources)]
				counter.Enqueue(s)
				counter.Dequeue(s)
				counter.Count(Request{Source: s, Write: true})
			}
			percent := 100 * float64(cpuTime(b)-before) / float64(b.N) / float64(requestCost)
			b.ReportMetric(percent, "%-of-a-request")
			if percent >= 1 && b.N >= requestsPerSample {
				b.Errorf("counting takes %.2f%% of a request's CPU time", percent)
			}
		})
	}
}
