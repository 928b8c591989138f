package admission

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"catbird/cluster/membership"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const original, other = 1, 2 // databases

// world is a cluster whose gossip has no delay.
type world struct {
	membership.Notifier
	t *testing.T

	mu      sync.Mutex
	members map[string]membership.Member
	nodes   map[string]*node
}

// node implements Members and Sessions.
type node struct {
	*world
	name         string
	guard        *Guard
	stop         func()
	disconnected bool
	rechecks     atomic.Int64
	polls        atomic.Int64
}

func (n *node) View() *membership.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	var members []membership.Member
	for _, m := range n.members {
		members = append(members, m)
	}
	return membership.NewView(n.name, members)
}

func (n *node) SetDatabase(d membership.Database) {
	n.change(n.name, func(m *membership.Member) { m.Database = d })
}

func (n *node) Trusted() bool {
	n.polls.Add(1)
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.disconnected
}

func (*node) Renewing(string, string, time.Time) bool { return false }

func (w *world) change(name string, f func(*membership.Member)) {
	w.mu.Lock()
	m := w.members[name]
	m.Name = name
	f(&m)
	w.members[name] = m
	w.mu.Unlock()
	w.WakeAll()
}

// start starts or restarts nodes, one after the other. The clock of each is behind that of the one before.
func (w *world) start(database uint64, names ...string) {
	for _, name := range names {
		w.remove(name)
		n := &node{world: w, name: name}
		w.change(name, func(m *membership.Member) {
			m.State, m.Database.ID, m.Started = membership.Joining, database, time.Unix(-time.Now().Unix(), 0)
		})
		var err error
		n.guard, err = New(Config{Members: n, Sessions: n, Recheck: func() { n.rechecks.Add(1) }, Logger: slog.New(slog.DiscardHandler), OnChange: func(admitted bool) {
			w.change(name, func(m *membership.Member) {
				m.State = map[bool]membership.State{false: membership.Joining, true: membership.Ready}[admitted]
			})
		}})
		if err != nil {
			w.t.Fatal(err)
		}
		n.guard.SetDatabase(database)
		ctx, cancel := context.WithCancel(w.t.Context())
		n.stop, w.nodes[name] = cancel, n
		go n.guard.Run(ctx)
		w.wait(2 * settleTime)
	}
}

func (w *world) remove(names ...string) {
	for _, name := range names {
		if n := w.nodes[name]; n != nil {
			n.stop()
		}
		synctest.Wait()
		w.mu.Lock()
		delete(w.members, name)
		delete(w.nodes, name)
		w.mu.Unlock()
		w.WakeAll()
	}
}

// connect connects nodes to a database, or disconnects them if it is 0.
func (w *world) connect(database uint64, names ...string) {
	for _, name := range names {
		w.mu.Lock()
		w.nodes[name].disconnected = database == 0
		w.mu.Unlock()
		if database != 0 {
			w.nodes[name].guard.SetDatabase(database)
		}
	}
}

// startRelease adds a ready node of another release.
func (w *world) startRelease(name, version string, database uint64) {
	w.change(name, func(m *membership.Member) {
		m.State, m.Version, m.Database = membership.Ready, version, membership.Database{ID: database}
	})
}

func (*world) wait(d time.Duration) {
	time.Sleep(d) //nolint:forbidigo // advances the clock of synctest
	synctest.Wait()
}

func (w *world) wantAdmitted(want string) {
	w.t.Helper()
	w.wait(2 * settleTime)
	var got []string
	for name, n := range w.nodes {
		if n.guard.Admitted() {
			got = append(got, name)
		} else if !strings.Contains(n.guard.Problem(), "DATABASE_URL") {
			w.t.Errorf("node %s is not admitted, and its problem is %q", name, n.guard.Problem())
		}
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		w.t.Fatalf("admitted: %v, want %s", got, want)
	}
}

func TestAdmission(t *testing.T) {
	for name, run := range map[string]func(w *world){
		"of two nodes, the first stays, and comes back after a restart": func(w *world) {
			w.start(original, "a")
			w.start(other, "x")
			w.wantAdmitted("a")
			w.remove("a")
			w.wantAdmitted("")
			w.start(original, "a")
			w.wantAdmitted("a")
		},
		"a wrong node that starts first yields to two": func(w *world) {
			w.start(other, "x")
			w.start(original, "a", "b")
			w.wantAdmitted("a b")
		},
		"a node that has served alone does not yield": func(w *world) {
			w.start(original, "a")
			w.wait(establishTime)
			w.start(other, "x", "y")
			w.wantAdmitted("a")
		},
		"a rolling change of DATABASE_URL takes effect with the last node": func(w *world) {
			w.start(original, "a", "b", "c")
			w.start(other, "c", "b", "d")
			w.wantAdmitted("a")
			w.start(other, "a")
			w.wantAdmitted("a b c d")
		},
		"an outage of the database admits no wrong node": func(w *world) {
			w.start(original, "a", "b")
			w.start(other, "x")
			w.connect(0, "a", "b")
			w.wait(2 * failoverTime)
			w.start(other, "y", "z")
			w.wantAdmitted("a b")
		},
		"a failover does not wait for nodes that reach no database": func(w *world) {
			w.start(original, "a", "b", "c")
			w.connect(other, "a")
			w.wantAdmitted("b c")
			w.connect(0, "b", "c")
			w.wantAdmitted("a")
			w.wait(2 * failoverTime)
			w.remove("a")
			w.connect(other, "b", "c")
			w.wantAdmitted("b c")
		},
		"nodes read the identity again while they disagree": func(w *world) {
			w.start(original, "a", "b")
			rechecks := &w.nodes["a"].rechecks
			expect := func(after time.Duration, want int64) {
				w.t.Helper()
				if w.wait(after); rechecks.Load() != want {
					w.t.Fatalf("%d checks, want %d", rechecks.Load(), want)
				}
			}
			expect(time.Minute, 0)
			w.connect(other, "b")
			expect(0, 1)
			expect(5*recheckInterval+time.Second, 6)
			w.connect(other, "a")
			expect(time.Minute, 6)
		},
		"a node with the new primary waits for nodes that read from a standby": func(w *world) {
			w.start(original, "a", "b")
			w.connect(0, "b")
			w.wait(calmInterval)
			w.nodes["b"].stop() // b does not receive the following changes, as if gossip were delayed
			w.wait(0)
			w.connect(other, "a")
			if w.wait(settleTime / 2); w.nodes["a"].guard.Admitted() {
				w.t.Error("node a is admitted while node b serves")
			}
			if w.wait(settleTime); !w.nodes["a"].guard.Admitted() {
				w.t.Error("node a keeps waiting for node b")
			}
		},
		"a node that starts during a failover follows the others": func(w *world) {
			w.start(original, "a", "b")
			w.connect(0, "a", "b")
			w.start(other, "c")
			w.connect(other, "a")
			w.wantAdmitted("a c")
		},
		"a former primary is not served again when the new one is down": func(w *world) {
			w.start(original, "a", "b", "c")
			w.connect(other, "a", "b")
			w.wait(2 * failoverTime)
			w.connect(0, "a", "b")
			w.wantAdmitted("a b")
		},
		"a node polls slowly only while the members agree": func(w *world) {
			polls := func() int64 {
				before := w.nodes["a"].polls.Load()
				w.wait(10 * time.Second)
				return w.nodes["a"].polls.Load() - before
			}
			w.start(original, "a", "b")
			calm := polls()
			w.start(other, "c")
			if disputed := polls(); calm > 10 || disputed < 100 {
				w.t.Errorf("%d polls in ten seconds, and %d during a dispute", calm, disputed)
			}
		},
		"a node starts only after the nodes before 0.7 have left": func(w *world) {
			w.startRelease("last", "0.7.0", original)
			w.startRelease("old", "0.6.1-next.3", original)
			w.startRelease("older", "custom", 0)
			w.start(original, "a")
			w.wait(2 * failoverTime)
			if g := w.nodes["a"].guard; g.Admitted() || g.Problem() != "" || !strings.Contains(g.UpgradeProblem(), "(old, older): upgrade") {
				w.t.Errorf("admitted: %v, with the problems %q and %q", g.Admitted(), g.Problem(), g.UpgradeProblem())
			}
			w.remove("old", "older")
			w.wantAdmitted("a")
		},
		"a node before 0.7 displaces nobody": func(w *world) {
			w.start(original, "a")
			w.startRelease("old", "0.6.0", original)
			w.wantAdmitted("a")
			if g := w.nodes["a"].guard; g.UpgradeProblem() != "" || testutil.ToFloat64(g.metrics.outdated) != 1 {
				w.t.Error("node a must count the old node, and keep serving")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				run(&world{t: t, members: map[string]membership.Member{}, nodes: map[string]*node{}})
			})
		})
	}
}
