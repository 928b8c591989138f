package router

import (
	"math"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/mls/mlstest"
)

// lasting returns an overload and a time. At that time, the overload has lasted for burstTolerance.
func lasting() (*overload, time.Time) {
	now := time.Unix(1e9, 0)
	return &overload{first: now.Add(-burstTolerance), last: now}, now
}

func TestEachClassIsAdmittedByAShare(t *testing.T) {
	for pressure, want := range map[float64][classes]int{
		0:    {100, 100, 100, 100, 100},
		.25:  {75, 100, 100, 100, 100},
		1.5:  {0, 50, 100, 100, 100},
		3:    {0, 0, 0, 100, 100},
		3.75: {0, 0, 0, 25, 100},
		4.5:  {0, 0, 0, 0, 50},
	} {
		o, now := lasting()
		var got [classes]int
		for i := range 100 * classes {
			if c := i % classes; o.admits(c, now, pressure) {
				got[c]++
			}
		}
		if got != want {
			t.Errorf("at %v, %v of 100 are admitted, want %v", pressure, got, want)
		}
	}
}

func TestPressure(t *testing.T) {
	for _, c := range []struct {
		backlog        time.Duration
		inFlight, want float64
	}{{0, 0, 0}, {backlogLimit, crowdedShare, 0}, {4 * backlogLimit, 0, 2}, {0, .875, 1.5}, {0, 2, 3}, {16 * backlogLimit, 1, 4}} {
		if got := pressureOf(c.backlog, c.inFlight); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestABurstIsNotRefused(t *testing.T) {
	var o overload
	now := time.Unix(1e9, 0)
	for _, step := range []struct {
		name     string
		after    time.Duration
		pressure float64
		admitted bool
	}{
		{"a burst", 0, 9, true},
		{"it lasts", burstTolerance, 1, false},
		{"it ends", 0, 0, true},
		{"it returns at once", calmPeriod, 1, false},
		{"a later burst", calmPeriod + 1, 9, true},
	} {
		if now = now.Add(step.after); o.admits(classHint, now, step.pressure) != step.admitted {
			t.Errorf("%s: want admitted to be %t", step.name, step.admitted)
		}
	}
}

// The simulated database completes one call in each tick, in order.
func TestSendsCompleteAtFiveTimesSaturation(t *testing.T) {
	const tick, seconds = 500 * time.Microsecond, 20
	everyday := slices.Concat(
		slices.Repeat([]class{classHint}, 10), slices.Repeat([]class{classOpening}, 3), slices.Repeat([]class{classOrdinary}, 4),
		[]class{classSend, classSend, classRemoval},
	)
	for name, mix := range map[string][]class{"everyday": everyday, "only sends": {classSend}} {
		t.Run(name, func(t *testing.T) {
			var o overload
			var waiting []time.Time // when each waiting call has arrived
			var offered, admitted [classes]float64
			var lastRefusal time.Time
			start, arrivals := time.Unix(1e9, 0), 0
			end := start.Add(seconds * time.Second)
			for i, now := 0, start; now.Before(end.Add(5 * time.Second)); i, now = i+1, now.Add(tick) {
				n := 5
				if !now.Before(end) {
					n = i % 2
				}
				for range n {
					c, backlog := mix[arrivals%len(mix)], time.Duration(0)
					if arrivals++; len(waiting) > 0 {
						backlog = now.Sub(waiting[0])
					}
					ok := o.admits(c, now, pressureOf(backlog, 0))
					if ok {
						waiting = append(waiting, now)
					} else {
						lastRefusal = now
					}
					if now.After(start.Add(seconds*time.Second/2)) && now.Before(end) {
						if offered[c]++; ok {
							admitted[c]++
						}
					}
				}
				waiting = waiting[min(1, len(waiting)):]
			}
			if peak := offered[classSend] / 5; admitted[classSend] < .7*peak {
				t.Errorf("%v sends complete, and %v at the peak", admitted[classSend], peak)
			}
			if admitted[classRemoval] < offered[classRemoval] && admitted[classSend] == offered[classSend] {
				t.Errorf("removals are refused before sends: %v of %v are admitted", admitted, offered)
			}
			if after := lastRefusal.Sub(end); after > 2*time.Second || lastRefusal.IsZero() {
				t.Errorf("the last refusal came %v after the load", after)
			}
		})
	}
}

type backloggedStore struct {
	Store
	backlog *time.Duration
}

func (s backloggedStore) Backlog() time.Duration { return *s.backlog }

func TestRequestsAreRefusedInTheOrderOfTheirClasses(t *testing.T) {
	t.Run("database", func(t *testing.T) {
		testOrderOfRefusals(t, func(c *Config, backlog *time.Duration) { c.Store = backloggedStore{c.Store, backlog} })
	})
	t.Run("CPU", func(t *testing.T) {
		testOrderOfRefusals(t, func(c *Config, backlog *time.Duration) {
			c.CPUBacklog = func() time.Duration { return *backlog / cpuWeight }
		})
	})
}

func testOrderOfRefusals(t *testing.T, connect func(*Config, *time.Duration)) {
	t.Helper()
	var backlog time.Duration
	o, now := lasting()
	e := newEnv(t, func(c *Config) {
		c.Clock = func() time.Time { return now }
		connect(c, &backlog)
	})
	e.createConvo(bob)
	e.rt.overload.first, e.rt.overload.last = o.first, o.last
	own, other := mlstest.NewClient(1, alice), mlstest.NewClient(1, bob)
	pair := mlstest.NewGroup([]byte("other"), own).Commit(own, mlstest.Change{Add: []*mlstest.KeyPackage{other.KeyPackage()}}).Next
	commit := func(change mlstest.Change) response { // the commit is for another group, so it changes nothing
		return e.post(alice, "commit", obj{"convoId": group, "commit": base64Of(string(pair.Commit(own, change).Message))})
	}
	stored := 0
	for refused := range classes + 1 {
		backlog = backlogLimit << refused
		sent := e.send(alice, 0, "text")
		if sent.code() == "" {
			stored++
		}
		for c, responses := range [classes][]response{
			classHint:     {e.get(bob, "getMessages", "convoId", group, "withConvo", "true"), e.post(bob, "sendEphemeral", obj{})},
			classOpening:  {e.post(alice, "createSession", obj{}), e.get(bob, "subscribeEvents"), e.post(alice, "createUpload", obj{})},
			classOrdinary: {e.get(alice, "getConvos"), commit(mlstest.Change{})},
			classSend:     {sent, e.get(bob, "getMessages", "convoId", group)},
			classRemoval: {
				commit(mlstest.Change{Remove: []*mlstest.Client{other}}), e.post(alice, "leaveConvo", obj{}), e.post(alice, "blockAccount", obj{}),
			},
		} {
			for i, r := range responses {
				want := class(c) < refused
				if got := r.code() == conversation.Overloaded; got != want || got && r.header.Get("Retry-After") != "1" {
					t.Errorf("with a backlog of %v, request %d of class %d got %q and %v", backlog, i, c, r.code(), r.header)
				}
			}
		}
		for name, c := range map[string]class{"sendEphemeral": classHint, "updateRead": classOrdinary} {
			r := &request{endpoint: e.rt.callables[name], caller: bob, isCall: true}
			if err := e.rt.admitCall(r, bob); (err != nil) != (c < refused) {
				t.Errorf("with a backlog of %v, a call of %s got %v", backlog, name, err)
			}
			e.rt.inFlight.release(r)
		}
	}
	backlog = 0
	if got := e.get(bob, "getMessages", "convoId", group).want(t, "").list("messages"); len(got) != stored {
		t.Errorf("the log has %d messages, want the %d that were accepted", len(got), stored)
	}
}
