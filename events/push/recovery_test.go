package push

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

const testTTL = 5 * time.Second

// fakeCluster is a database in which marks can be taken as soon as they expire.
type fakeCluster struct {
	fakeBackend
	marksMu  sync.Mutex
	since    map[string]time.Time
	expires  map[string]time.Time
	messages []persistence.RecentMessage // ordered by conversation
}

func (c *fakeCluster) SavePushMark(_ context.Context, m persistence.PushMark, ttl time.Duration) error {
	c.marksMu.Lock()
	defer c.marksMu.Unlock()
	c.since[m.Session], c.expires[m.Session] = m.Since, time.Now().Add(ttl)
	return nil
}

func (c *fakeCluster) TakePushMarks(_ context.Context, ttl time.Duration) (out []persistence.PushMark, _ error) {
	c.marksMu.Lock()
	defer c.marksMu.Unlock()
	for session, since := range c.since {
		if time.Now().After(c.expires[session]) {
			c.expires[session] = time.Now().Add(ttl)
			out = append(out, persistence.PushMark{Session: session, Since: since})
		}
	}
	return out, nil
}

func (c *fakeCluster) DeletePushMark(_ context.Context, session string) error {
	c.marksMu.Lock()
	defer c.marksMu.Unlock()
	delete(c.since, session)
	return nil
}

func (c *fakeCluster) RecentMessages(_ context.Context, since time.Time, after string, _ int) ([]persistence.RecentMessage, string, error) {
	c.marksMu.Lock()
	defer c.marksMu.Unlock()
	for _, m := range c.messages {
		if m.Convo > after && !m.At.Before(since) {
			return []persistence.RecentMessage{m}, m.Convo, nil
		}
	}
	return nil, "", nil
}

func (c *fakeCluster) start(t *testing.T, session func() string) *Recovery {
	r := StartRecovery(c, testTTL, Start(Config{Store: c, Send: c.send, Logger: slog.New(slog.DiscardHandler)}))
	r.Begin(t.Context(), session)
	t.Cleanup(func() { kill(r) })
	return r
}

// store stores a message by alice.
func (c *fakeCluster) store(convo string, at time.Time) {
	c.marksMu.Lock()
	defer c.marksMu.Unlock()
	c.messages = append(c.messages, persistence.RecentMessage{Convo: convo, Sender: "alice", Seq: 1, At: at})
}

func (c *fakeCluster) sendAt(r *Recovery, convo string) {
	c.store(convo, time.Now())
	r.Add(convo, "alice", 1, time.Now())
}

func kill(r *Recovery) {
	r.cancel()
	r.notifiers[0].cancel()
	r.running.Wait()
	r.notifiers[0].running.Wait()
}

func session(id string) func() string { return func() string { return id } }

func TestRecovery(t *testing.T) {
	errDown := errors.New("status 500")
	for name, run := range map[string]func(*testing.T, *fakeCluster, *Recovery){
		"what was reported earlier is not repeated": func(t *testing.T, c *fakeCluster, r *Recovery) {
			c.sendAt(r, "a")
			c.expect(t, storeDelay+testTTL, "bob:a:1")
			c.sendAt(r, "b")
			kill(r)
			c.start(t, session("second"))
			c.start(t, session("third"))
			c.expect(t, time.Minute, "bob:b:1")
		},
		"a message that the node had not heard of": func(t *testing.T, c *fakeCluster, r *Recovery) {
			c.expect(t, time.Minute)
			c.store("a", time.Now().Add(-storeDelay))
			kill(r)
			c.start(t, session("second"))
			c.expect(t, time.Minute, "bob:a:1")
		},
		"successors are killed while the webhook is down": func(t *testing.T, c *fakeCluster, r *Recovery) {
			c.fail(nil, errDown)
			c.sendAt(r, "a")
			c.sendAt(r, "b")
			for _, id := range []string{"second", "third"} {
				c.expect(t, 5*time.Minute)
				kill(r)
				r = c.start(t, session(id))
			}
			c.fail(nil, nil)
			c.expect(t, time.Minute, "bob:a:1", "bob:b:1")
		},
		"a node stops while the webhook is down": func(t *testing.T, c *fakeCluster, r *Recovery) {
			c.fail(nil, errDown)
			c.sendAt(r, "a")
			r.Stop(t.Context())
			c.fail(nil, nil)
			c.start(t, session("second"))
			c.expect(t, time.Minute, "bob:a:1")
		},
		"a new session and a clean stop repeat nothing": func(t *testing.T, c *fakeCluster, r *Recovery) {
			c.start(t, session("other"))
			c.sendAt(r, "a")
			r.Begin(t.Context(), session("replaced"))
			c.expect(t, time.Minute, "bob:a:1")
			c.sendAt(r, "b")
			r.Stop(t.Context())
			c.expect(t, time.Minute, "bob:b:1")
		},
		"old messages cause no flood": func(t *testing.T, c *fakeCluster, r *Recovery) {
			c.sendAt(r, "a")
			kill(r)
			c.expect(t, maxAge+time.Second)
			c.start(t, session("second"))
			c.expect(t, time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &fakeCluster{since: map[string]time.Time{}, expires: map[string]time.Time{}}
				run(t, c, c.start(t, session("first")))
			})
		})
	}
}
