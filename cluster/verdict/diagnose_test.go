package verdict

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/cluster/membership"
	"catbird/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// node returns a healthy node with the given changes.
func node(name string, changes ...func(*Node)) Node {
	n := Node{
		Reports: true,
		Version: "0.7.0", State: "ready", ActorsEnabled: true, RolloutPercent: 100, Unseen: map[string]bool{},
		Settings: map[string]string{"MESSAGE_RETENTION": "30 days", "CLUSTER_SECRET": "#1"},
	}
	n.NodeRecord = persistence.NodeRecord{Node: name, Report: "{}"}
	for _, change := range changes {
		change(&n)
	}
	return n
}

func pool(connections, allowed int) func(*Node) {
	return func(n *Node) { n.Connections, n.AllowedConnections = connections, allowed }
}

func ended(n *Node)      { n.Ended, n.EndedAgo = true, time.Minute }
func stopped(n *Node)    { n.Ended, n.NodeRecord.Report = true, "" }
func leaving(n *Node)    { n.State = "leaving" }
func joining(n *Node)    { n.State = "joining" }
func restarting(n *Node) { n.Restarting = true }
func yielded(n *Node)    { n.Yielded = true }
func silent(n *Node)     { n.Reports, n.Report = false, Report{} }
func shortLived(n *Node) { n.Settings["MESSAGE_RETENTION"] = "2 hours" }
func otherKey(n *Node)   { n.Settings["CLUSTER_SECRET"] = "#2" }

func died(times int) func(*Node) { return func(n *Node) { n.Deaths = times } }

// secrets gives a node several values of CLUSTER_SECRET.
func secrets(digests ...string) func(*Node) {
	return func(n *Node) {
		n.Settings["CLUSTER_SECRET"], n.Accepts = strings.Join(digests, ""), map[string][]string{"CLUSTER_SECRET": digests}
	}
}

func misses(names ...string) func(*Node) {
	return func(n *Node) {
		for _, name := range names {
			n.Unseen[name] = true
		}
	}
}

func TestDiagnose(t *testing.T) {
	a, b := node("a"), node("b")
	for name, test := range map[string]struct {
		nodes      []Node
		want, text string
	}{
		"healthy":            {nodes: []Node{a, b}},
		"died":               {[]Node{a, node("b", ended)}, "died b", "catbirdctl forget b"},
		"stopped":            {nodes: []Node{a, node("b", stopped)}},
		"drained and killed": {nodes: []Node{a, node("b", leaving, ended)}},
		"without database":   {[]Node{a, node("b", ended, func(n *Node) { n.Member = true })}, "expired b", "is running"},

		"stopped without database":            {[]Node{a, node("b", ended)}, "died b", "or was stopped while it could not reach the database"},
		"died twice":                          {nodes: []Node{a, node("b", died(2))}},
		"a crash loop":                        {[]Node{a, node("b", died(3))}, "died b", "keeps dying"},
		"a start after a death is no rollout": {[]Node{a, b, node("x", shortLived, restarting, died(1))}, "settings x", ""},

		"unreachable":             {[]Node{node("a", misses("x")), node("b", misses("x")), node("x")}, "isolated x", "they cannot reach its gossip port"},
		"of two, the unreachable": {[]Node{node("x"), node("a", misses("x"))}, "isolated x", "GOSSIP_ADVERTISE"},
		"not yet seen":            {nodes: []Node{node("a", func(n *Node) { n.Unseen["b"] = false }), b}},
		"two secrets in a tie":    {[]Node{node("x", otherKey, misses("a")), node("a", joining, misses("x"))}, "isolated a", "either side may be wrong"},
		"a rotation":              {[]Node{node("a", secrets("#1", "#2")), node("b", secrets("#2", "#1"), restarting)}, "rollout", "one value on a; another value on b"},
		"a skipped step":          {[]Node{node("a", secrets("#1")), node("b", secrets("#2", "#1"), restarting)}, "settings b", "Either side may be wrong"},

		"starting or crashing": {nodes: []Node{node("a", func(n *Node) { n.Unseen["b"] = false }), node("b", func(n *Node) { n.Unseen["a"] = false })}},
		"the oldest is wrong": {
			[]Node{node("x", otherKey, misses("a", "b")), node("a", misses("x")), node("b", misses("x"))}, "isolated x", "serves apart from a, b: it has another CLUSTER_SECRET",
		},
		"of two, the waiting one":       {[]Node{node("x", joining, misses("a")), node("a", misses("x"))}, "isolated x", "cannot reach their gossip port."},
		"of two, the younger one":       {[]Node{node("a", misses("x")), node("x", misses("a"))}, "isolated x", ""},
		"a wrong node without a report": {[]Node{node("x", silent), node("a", misses("x")), node("b", misses("x"))}, "isolated x", "or has another"},
		"paused and not in gossip":      {[]Node{node("a", misses("b")), node("b", misses("a"), func(n *Node) { n.PausedPercent = 75 })}, "paused b", "75%"},

		"the oldest has other settings": {[]Node{node("x", shortLived), a, b}, "settings x", `"2 hours", but "30 days" on a, b`},
		"another secret":                {[]Node{a, node("x", otherKey)}, "settings x", "CLUSTER_SECRET is not the same as on a."},
		"a rollout":                     {[]Node{a, b, node("x", shortLived, restarting)}, "rollout", `MESSAGE_RETENTION ("30 days" on a, b; "2 hours" on x)`},
		"a rollout between two nodes":   {[]Node{a, node("b", stopped), node("x", shortLived)}, "rollout", ""},
		"a restart that is no rollout":  {[]Node{a, node("x", shortLived), node("b", restarting)}, "settings x", ""},
		"a node that cannot join is no rollout": {
			[]Node{node("a", misses("y")), node("x", shortLived, misses("y")), node("y", joining, restarting, misses("a", "x"))}, "isolated y, settings x", "",
		},
		"isolated, and other settings": {
			[]Node{node("a", misses("x")), node("b", misses("x")), node("x", otherKey, shortLived, misses("a", "b"))}, "isolated x, settings x", "but do not. MESSAGE_RETENTION",
		},
		"a drained node's settings":    {nodes: []Node{a, node("x", shortLived, leaving)}},
		"a setting of a later release": {nodes: []Node{a, node("x", func(n *Node) { n.Settings["NEW"] = "1" })}},

		"pools that fit":  {nodes: []Node{node("a", pool(20, 40)), node("b", pool(20, 40)), node("c", pool(20, 40), stopped)}},
		"too large pools": {[]Node{node("a", pool(20, 37)), node("b", pool(20, 37))}, "pools", "adds up to 40 on a, b, but PostgreSQL accepts only 37"},
		"behind a pooler": {nodes: []Node{node("a", pool(20, 0))}},

		"flags":    {[]Node{a, node("b", func(n *Node) { n.RolloutPercent = 5 })}, "flags", "actors serve 5% on b"},
		"versions": {[]Node{a, node("b", func(n *Node) { n.Version = "0.8.0" })}, "versions", "0.8.0 on b"},
	} {
		var got []string
		var text string
		for _, f := range Diagnose(test.nodes) {
			got, text = append(got, strings.TrimSpace(f.Kind+" "+f.Node)), text+f.Text+" "+f.Advice
			if f.IsProblem() != (f.Node != "") {
				t.Errorf("%s: exactly the problems name a node: %+v", name, f)
			}
		}
		if strings.Join(got, ", ") != test.want || !strings.Contains(text, test.text) || strings.Contains(text, Hidden) {
			t.Errorf("%s: got %q with %q, want %q with %q", name, got, text, test.want, test.text)
		}
	}
}

func TestDeaths(t *testing.T) {
	process := func(id string) func(*Node) { return func(n *Node) { n.Process = id } }
	first, second, third := process("1"), process("2"), process("3")
	for name, test := range map[string]struct {
		sessions []Node
		want     int
	}{
		"killed twice":       {[]Node{node("a", first, ended), node("a", second), node("a", third)}, 2},
		"a shutdown since":   {[]Node{node("a", first, ended), node("a", second, stopped), node("a", third)}, 0},
		"drained and killed": {[]Node{node("a", first, leaving, ended), node("a", second)}, 0},
		"a lost session":     {[]Node{node("a", first, ended), node("a", second, ended), node("a", second)}, 1},
		"before its report":  {[]Node{node("a", silent, ended), node("a", first)}, 0},
	} {
		for i := range test.sessions {
			test.sessions[i].ID = strconv.Itoa(i)
		}
		if got := latestSessions(test.sessions); len(got) != 1 || got[0].Deaths != test.want {
			t.Errorf("%s: got %+v, want %d deaths", name, got, test.want)
		}
	}
}

func TestUnseenOutlastsABriefReturn(t *testing.T) {
	now := time.Now()
	m := &Monitor{records: []Node{node("x")}, cfg: Config{Renewed: func(_ string, since time.Time) bool { return now.After(since) }}}
	without, with := membership.NewView("a", nil), membership.NewView("a", []membership.Member{{Name: "x"}})
	for i, step := range []struct {
		view *membership.View
		want bool
	}{{without, false}, {with, false}, {without, false}, {without, true}, {with, true}, {without, true}, {with, true}, {with, true}, {with, false}} {
		now = now.Add(3 * time.Second)
		if got := m.unseenLocked(step.view, now)["x"]; got != step.want {
			t.Errorf("step %d: got %t", i, got)
		}
	}
}

func TestSeniors(t *testing.T) {
	nodes := []Node{node("old", silent), node("dead", ended), node("drained", leaving), node("wrong", yielded), node("self"), node("young")}
	if got := names(seniors(nodes, "self", false)); got != "old" {
		t.Errorf("a starting node waits for %q", got)
	}
	if got := names(seniors(nodes, "self", true)); got != "old, young" {
		t.Errorf("a node that has yielded waits for %q", got)
	}
	if got := seniors(nodes, "old", false); len(got) > 0 {
		t.Errorf("the first node of a new cluster waits for %q", names(got))
	}
}

func TestPauses(t *testing.T) {
	m, err := New(Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	p, now := &m.pauses, time.Now()
	repeat := func(times int, every, late time.Duration) int {
		for range times {
			now = now.Add(every)
			p.observe(now, late)
		}
		return p.percent(now)
	}
	if got := repeat(300, 300*time.Millisecond, 200*time.Millisecond) + repeat(1, 3*time.Second, 2*time.Second); got != 0 {
		t.Errorf("short delays and a single pause count as %d%%", got)
	}
	if got := repeat(100, 1600*time.Millisecond, 1200*time.Millisecond); got < 73 || got > 77 || len(p.recent) > 20 {
		t.Errorf("1.2 s of every 1.6 count as %d%%, with %d pauses in memory", got, len(p.recent))
	}
	if got := p.percent(now.Add(pauseWindow)); got != 0 {
		t.Errorf("past pauses count as %d%%", got)
	}
}
