package membership

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestMembersSeeEachOther(t *testing.T) {
	t.Parallel()
	reg := prometheus.NewRegistry()
	a := startMember(t, newMember(t, "a", func(c *Config) { c.Registerer = reg }))
	b := startMember(t, newMember(t, "b", withSeeds(a), func(c *Config) {
		c.InternalAddress, c.Version, c.ActorsEnabled, c.RolloutPercent = "10.1.2.3:8081", "v2", true, 40
	}))
	c := startMember(t, newMember(t, "c", withSeeds(a)))

	awaitView(t, c, "all members", sees("a", "b", "c"))
	awaitView(t, a, "all members", sees("a", "b", "c"))
	got, _ := a.View().Member("b")
	want := b.View().Self()
	if got != want {
		t.Errorf("a sees of b\n%+v, b is\n%+v", got, want)
	}
	if got.State != Joining || !got.ActorsEnabled || got.RolloutPercent != 40 || got.Version != "v2" ||
		got.InternalAddress != "10.1.2.3:8081" || got.GossipAddress != gossipAddress(b) || time.Since(got.Started) > time.Minute {
		t.Errorf("a sees of b %+v", got)
	}

	b.SetState(Ready)
	if b.View().Self().State != Ready {
		t.Error("b's own view does not show its state")
	}
	awaitView(t, c, "b ready", func(v *View) bool { return len(v.Ready()) == 1 && v.Ready()[0] == "b" })
	b.SetFlags(false, 7)
	awaitView(t, c, "b's flag", func(v *View) bool {
		m, _ := v.Member("b")
		return !m.ActorsEnabled && m.RolloutPercent == 7 && m.State == Ready
	})
	if n := testutil.CollectAndCount(a.metrics.members); n != 3 {
		t.Errorf("%d states are exported, want 3", n)
	}

	b.SetState(Leaving)
	awaitView(t, a, "b leaving", func(v *View) bool { m, _ := v.Member("b"); return m.State == Leaving })
	b.Leave(testContext(t))
	awaitView(t, a, "b gone", sees("a", "c"))
	awaitView(t, c, "b gone", sees("a", "c"))
	awaitCondition(t, "two members to be counted", func() bool {
		return testutil.GatherAndCompare(reg, strings.NewReader(`
			# HELP cluster_members Members that this node sees, itself included, by state.
			# TYPE cluster_members gauge
			cluster_members{state="joining"} 2
			cluster_members{state="leaving"} 0
			cluster_members{state="ready"} 0
		`), "cluster_members") == nil
	})
}

func TestCrashIsDetected(t *testing.T) {
	t.Parallel()
	all := startGroup(t, "a", "b", "c", "d")
	killed := time.Now()
	stopMember(t, all[3])
	for _, m := range all[:3] {
		awaitView(t, m, "d gone", sees("a", "b", "c"))
	}
	t.Logf("all members detected the crash after %v", time.Since(killed))
}

func TestRestartAtAnotherAddress(t *testing.T) {
	t.Parallel()
	all := startGroup(t, "a", "b", "c")
	before := all[2].View().Self()
	stopForGood(t, all[2])

	restarted := newMember(t, "c", withSeeds(all[0]))
	restarted.pingTimeout = time.Hour // only a refused connection shows earlier that the old incarnation is dead
	startMember(t, restarted)
	for _, m := range all[:2] {
		awaitView(t, m, "the new c", seesAt("c", gossipAddress(restarted)))
		awaitView(t, m, "three members", sees("a", "b", "c"))
	}
	if after := restarted.View().Self(); !after.Started.After(before.Started) || after.GossipAddress == before.GossipAddress {
		t.Errorf("the new incarnation %+v is not later than the old one %+v", after, before)
	}
}

// A clock that was set back between two incarnations does not make the older one win.
func TestRestartWithClockBehind(t *testing.T) {
	t.Parallel()
	all := startGroup(t, "a", "b")
	ahead := newMember(t, "c", withSeeds(all[0]))
	ahead.updateSelf(func(i *incarnation) { i.Started = i.Started.Add(time.Hour) })
	startMember(t, ahead)
	awaitView(t, all[1], "c", seesAt("c", gossipAddress(ahead)))
	stopForGood(t, ahead)

	restarted := startMember(t, newMember(t, "c", withSeeds(all[0])))
	for _, m := range all {
		awaitView(t, m, "the new c", seesAt("c", gossipAddress(restarted)))
	}
	awaitView(t, restarted, "all members", sees("a", "b", "c"))
}

func TestRestartOnTheSamePort(t *testing.T) {
	t.Parallel()
	all := startGroup(t, "a", "b")
	stopMember(t, all[1])
	_, port, err := splitAddress(gossipAddress(all[1]), 0)
	if err != nil {
		t.Fatal(err)
	}
	restarted := startMember(t, newMember(t, "b", withSeeds(all[0]), func(c *Config) { c.BindPort = port }))
	awaitView(t, all[0], "the new b", func(v *View) bool {
		m, _ := v.Member("b")
		return m.Started.Equal(restarted.View().Self().Started)
	})
}

func TestForeignMetadataIsIgnored(t *testing.T) {
	t.Parallel()
	a := startMember(t, newMember(t, "a"))
	ahead := incarnation{Member: Member{Name: "x", Started: time.Now(), State: Ready}}.encode()
	for i, meta := range [][]byte{nil, []byte("hello"), {metadataMarker}, ahead[:len(ahead)-1]} {
		foreign := joinForeignNode(t, a, meta)
		awaitCondition(t, "metadata to be counted", func() bool { return testutil.ToFloat64(a.metrics.ignoredMetadata) == float64(i+1) })
		if err := foreign.Shutdown(); err != nil {
			t.Error(err)
		}
	}
	if !sees("a")(a.View()) {
		t.Errorf("a sees %+v", a.View().Members())
	}
}

// joinForeignNode joins a gossip node that is not a Catbird node.
func joinForeignNode(t *testing.T, m *Gossip, meta []byte) *memberlist.Memberlist {
	t.Helper()
	c := gossipConfig()
	c.Name, c.Label = "stranger"+time.Now().String(), "test"
	c.BindAddr, c.BindPort, c.AdvertisePort = "127.0.0.1", 0, 0
	c.Logger = newLibraryLog(discardLog)
	c.Delegate = foreignMetadata(meta)
	list, err := memberlist.Create(c)
	if err != nil {
		t.Fatal(err)
	}
	awaitCondition(t, "the foreign node to join", func() bool {
		_, err := list.Join([]string{gossipAddress(m)})
		return err == nil
	})
	return list
}

type foreignMetadata []byte

func (s foreignMetadata) NodeMeta(int) []byte           { return s }
func (foreignMetadata) NotifyMsg([]byte)                {}
func (foreignMetadata) GetBroadcasts(int, int) [][]byte { return nil }
func (foreignMetadata) LocalState(bool) []byte          { return []byte("foreign state") }
func (foreignMetadata) MergeRemoteState([]byte, bool)   {}

// awaitCondition polls for a condition that no channel reports.
func awaitCondition(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	limit := time.After(waitTimeout)
	for !ok() {
		select {
		case <-tick.C:
		case <-limit:
			t.Fatalf("timeout waiting for %s", what)
		}
	}
}

func TestLifecycle(t *testing.T) {
	t.Parallel()
	m := newMember(t, "a")
	m.Leave(testContext(t))
	startMember(t, m)
	if err := m.Start(testContext(t)); err == nil {
		t.Error("a second Start succeeded")
	}
	stopMember(t, m)
	stopMember(t, m)
	m.Leave(testContext(t))
	if err := m.Start(testContext(t)); err == nil {
		t.Error("Start after Stop succeeded")
	}

	never := newMember(t, "b")
	stopMember(t, never)
	if err := never.Start(testContext(t)); err == nil {
		t.Error("Start after Stop succeeded")
	}
}

func TestStartErrors(t *testing.T) {
	t.Parallel()
	a := startMember(t, newMember(t, "a"))
	_, port, err := splitAddress(gossipAddress(a), 0)
	if err != nil {
		t.Fatal(err)
	}
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	nowhere := resolver(func(string) []string { return nil })
	for name, test := range map[string]struct {
		ctx    context.Context
		modify func(*Config)
	}{
		"port in use":         {testContext(t), func(c *Config) { c.BindPort = port }},
		"context canceled":    {canceled, withSeeds(a)},
		"bind host unknown":   {testContext(t), func(c *Config) { c.BindHost, c.Resolver = "nowhere.test", nowhere }},
		"advertise unknown":   {testContext(t), func(c *Config) { c.Advertise, c.Resolver = "nowhere.test", nowhere }},
		"advertise malformed": {testContext(t), func(c *Config) { c.Advertise = "a:b:c" }},
	} {
		t.Run(name, func(t *testing.T) {
			if err := newMember(t, "b", test.modify).Start(test.ctx); err == nil {
				t.Error("Start succeeded")
			}
		})
	}
}

func TestInvalidConfig(t *testing.T) {
	t.Parallel()
	for name, modify := range map[string]func(*Config){
		"no name":          func(c *Config) { c.Name = "" },
		"name with space":  func(c *Config) { c.Name = "a b" },
		"long name":        func(c *Config) { c.Name = strings.Repeat("n", 129) },
		"internal address": func(c *Config) { c.InternalAddress = "host" },
		"port 0":           func(c *Config) { c.InternalAddress = "host:0" },
		"long label":       func(c *Config) { c.Label = strings.Repeat("l", 256) },
		"short key":        func(c *Config) { c.Keys = [][]byte{[]byte("short")} },
		"join":             func(c *Config) { c.Join = []string{"host:port"} },
		"percent":          func(c *Config) { c.RolloutPercent = 101 },
		"version":          func(c *Config) { c.Version = "v\n1" },
	} {
		cfg := Config{Name: "a", Logger: discardLog}
		modify(&cfg)
		if _, err := New(cfg); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestNotifierCoalescesChanges(t *testing.T) {
	t.Parallel()
	var b Notifier
	one, cancelOne := b.Subscribe()
	two, cancelTwo := b.Subscribe()
	defer cancelTwo()
	b.WakeAll()
	b.WakeAll()
	<-one
	<-two
	select {
	case <-one:
		t.Error("two changes woke a subscriber twice")
	default:
	}
	cancelOne()
	b.WakeAll()
	select {
	case <-one:
		t.Error("woken after cancel")
	default:
	}
	<-two
}

func TestIPv6(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6")
	}
	_ = l.Close()
	six := func(c *Config) { c.BindHost = "::1" }
	a := startMember(t, newMember(t, "a", six))
	b := startMember(t, newMember(t, "b", six, withSeeds(a)))
	awaitView(t, a, "b", seesAt("b", gossipAddress(b)))
	if !strings.HasPrefix(gossipAddress(b), "[::1]:") {
		t.Errorf("b is at %s", gossipAddress(b))
	}
}
