package workload

import (
	"testing"
	"testing/synctest"
	"time"
)

// stall blocks sendMessage during the period from start+from to start+to.
func (f *fakeServer) stall(start time.Time, from, to time.Duration) {
	f.before = func(endpoint string) {
		if endpoint != "sendMessage" {
			return
		}
		if at := time.Since(start); at >= from && at < to {
			time.Sleep(to - at)
		}
	}
}

// In an open loop, a stall delays all operations that were due meanwhile, even if no client was free to
// start them. In a closed loop it only delays those in flight.
func TestLatencyCountsFromWhenAnOperationWasDue(t *testing.T) {
	for _, test := range []struct {
		name    string
		rate    float64
		clients int
		slow    int // operations that took longer than half a second
	}{
		{"open", 10, 100, 45},           // those due from 2 s to 6.4 s
		{"open, one client", 10, 1, 45}, // the same operations
		{"closed", 0, 1, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeServer()
				start := time.Now()
				f.stall(start, 2*time.Second, 7*time.Second)
				cfg := f.config()
				if cfg.Rate, cfg.Clients = test.rate, test.clients; cfg.Rate == 0 {
					stall := f.before
					f.before = func(e string) { // each request takes a tenth of a second
						if e == "sendMessage" {
							time.Sleep(time.Second / 10)
						}
						stall(e)
					}
				}
				r, seen := run(t, cfg)
				slow := 0
				for _, o := range seen {
					if o.Latency() > time.Second/2 {
						slow++
					}
				}
				if slow != test.slow || !r.OK() {
					t.Errorf("%d of %d operations were slow, want %d; %+v", slow, len(seen), test.slow, r.Verification)
				}
				if r.Total.Max < 4900 || r.Total.Max > 5150 {
					t.Errorf("max latency = %v ms, want about 5000", r.Total.Max)
				}
				if test.rate > 0 && (len(seen) != 100 || r.Skipped != 0) {
					t.Errorf("%d operations completed and %d were skipped, want 100 and 0", len(seen), r.Skipped)
				}
				if late := test.rate > 0 && test.clients == 1; (r.Late > 0) != late {
					t.Errorf("%d operations started late, want some: %v", r.Late, late)
				}
			})
		})
	}
}

// In an open loop, operations are due at regular intervals.
func TestOpenLoopIsEvenlySpaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer()
		cfg := f.config()
		cfg.Rate, cfg.Clients = 4, 3
		start := time.Now()
		_, seen := run(t, cfg)
		if len(seen) != 40 {
			t.Fatalf("%d operations, want 40", len(seen))
		}
		for i, o := range seen {
			if due := start.Add(time.Duration(i) * time.Second / 4); !o.Due.Equal(due) || !o.Sent.Equal(due) || !o.Done.Equal(due) {
				t.Errorf("operation %d was due at %v and sent at %v, want %v", i, o.Due.Sub(start), o.Sent.Sub(start), due.Sub(start))
			}
		}
	})
}

// Operations that were due but not started before the end are counted.
func TestSkippedOperationsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer()
		start := time.Now()
		f.stall(start, 2*time.Second, 15*time.Second)
		cfg := f.config()
		cfg.Rate, cfg.Clients = 10, 5
		r, seen := run(t, cfg)
		if len(seen) != 25 || r.Skipped != 75 {
			t.Errorf("%d operations completed and %d were skipped, want 25 and 75", len(seen), r.Skipped)
		}
		if r.Seconds != 15 {
			t.Errorf("the last operation ended after %v s, want 15", r.Seconds)
		}
	})
}

// A load that is stopped has skipped only operations that were due by then.
func TestStopSkipsNothingThatIsNotDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer()
		cfg := f.config()
		cfg.Rate = 10
		e, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(3*time.Second+time.Second/20, e.Stop)
		r, err := e.Run(t.Context())
		if err != nil || r.Total.OK != 31 || r.Skipped != 0 || !r.EndedEarly {
			t.Errorf("Run = %+v, %v; want an early end after 31 operations, none skipped", r, err)
		}
	})
}

// Each operation belongs to the interval in which it completed.
func TestSeriesIncludesEmptyIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer()
		start := time.Now()
		f.stall(start, 2*time.Second, 7*time.Second)
		cfg := f.config()
		cfg.Rate, cfg.Clients = 10, 100
		r, _ := run(t, cfg)
		if r.IntervalSeconds != 0.25 || len(r.Total.Series) != 40 {
			t.Fatalf("got %d intervals of %v s, want 40 of 0.25 s", len(r.Total.Series), r.IntervalSeconds)
		}
		var before, during, then int64
		for i, s := range r.Total.Series {
			switch {
			case i < 8:
				before += s.OK
			case i < 28:
				during += s.OK
			case i == 28:
				then = s.OK
			}
		}
		if before != 20 || during != 0 || then != 53 {
			t.Errorf("%d before the stall, %d during it, %d right after it; want 20, 0 and 53", before, during, then)
		}
		if s := r.Total.Series[28]; s.P50 < 2000 || s.Max < 4900 {
			t.Errorf("right after the stall: %+v", s)
		}
	})
}

// Progress is reported every second and at the end.
func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer()
		cfg := f.config()
		cfg.Rate = 10
		var all []Progress
		cfg.Progress = func(p Progress) { all = append(all, p) }
		run(t, cfg)
		if len(all) < 10 || all[len(all)-1].Phase != Done {
			t.Fatalf("got %d progress reports, the last %+v; want at least 10, ending with Done", len(all), all[len(all)-1])
		}
		if p := all[4]; p.Phase != Loading || p.OK < 50 || p.OK > 51 || p.PerSecond < 8.9 || p.PerSecond > 11.1 || p.Created != 1 || p.Max == 0 {
			t.Errorf("after five seconds: %+v", p)
		}
	})
}
