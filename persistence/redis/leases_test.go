package redis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"
	"uuid"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"
	"pgregory.net/rapid"

	"catbird/persistence"
	"catbird/test/servers"
)

// leasesFixture is a Leases with its own key prefix and a clock that the test controls.
type leasesFixture struct {
	*Leases
	advance func(d time.Duration)
}

// Each function in leasesFixtures starts one kind of server, and returns a function that creates a
// fixture for each test.
var leasesFixtures = map[string]func(t *testing.T) func(t *testing.T) leasesFixture{
	"miniredis": func(*testing.T) func(*testing.T) leasesFixture {
		return func(t *testing.T) leasesFixture {
			server := miniredis.RunT(t)
			return leasesFixture{NewLeases(LeasesConfig{Redis: newClient(t, "redis://"+server.Addr()), Label: "l"}), server.FastForward}
		}
	},
	"redis": func(t *testing.T) func(*testing.T) leasesFixture {
		c := newClient(t, servers.Redis(t))
		return func(t *testing.T) leasesFixture { return serverFixture(t, c) }
	},
	"cluster": func(t *testing.T) func(*testing.T) leasesFixture {
		c := newClient(t, startCluster(t))
		return func(t *testing.T) leasesFixture { return serverFixture(t, c) }
	},
}

// serverFixture advances time by reducing the TTL of the keys that were used.
func serverFixture(t *testing.T, c *Client) leasesFixture {
	l := NewLeases(LeasesConfig{Redis: c, Label: "test-" + uuid.New().String()})
	keys := map[string]bool{}
	c.connections.Load().client.AddHook(commandHook(func(cmd redis.Cmder) {
		for _, arg := range cmd.Args()[1:] {
			if key, ok := arg.(string); ok && strings.HasPrefix(key, l.label) {
				keys[key] = true
			}
		}
	}))
	return leasesFixture{l, func(d time.Duration) {
		for _, key := range slices.Collect(maps.Keys(keys)) { // the loop adds to keys
			if left := c.connections.Load().client.PTTL(timeout(t), key).Val(); left > d {
				c.connections.Load().client.PExpire(timeout(t), key, left-d)
			} else if left > 0 {
				c.connections.Load().client.Del(timeout(t), key)
			}
		}
	}}
}

// commandHook is called with every command that is sent.
type commandHook func(redis.Cmder)

// DialHook implements redis.Hook.
func (commandHook) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook implements redis.Hook.
func (h commandHook) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		h(cmd)
		return next(ctx, cmd)
	}
}

// ProcessPipelineHook implements redis.Hook.
func (h commandHook) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		for _, cmd := range cmds {
			h(cmd)
		}
		return next(ctx, cmds)
	}
}

func TestLeases(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T, leasesFixture){
		"acquire":        testAcquire,
		"takeover":       testTakeover,
		"fences":         testFences,
		"release":        testRelease,
		"expiry":         testExpiry,
		"many":           testManyConvos,
		"invalid owners": testInvalidOwners,
		"invalid values": testInvalidValues,
	}
	for kind, start := range leasesFixtures {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			fixture := start(t)
			for name, test := range tests {
				t.Run(name, func(t *testing.T) { test(t, fixture(t)) })
			}
		})
	}
}

func testAcquire(t *testing.T, f leasesFixture) {
	l := f.Leases
	a, b := ownerOn("a"), persistence.Owner{Session: "sb", Node: "b"} // b has no address
	renewSession(t, l, a, time.Minute)
	if !l.Up() {
		t.Error("Redis is considered unreachable")
	}
	expectNoOwner(t, l, "x")
	acquire(t, l, "x", a, "", a)
	expectOwner(t, l, "x", a, true)
	acquire(t, l, "x", a, "", a) // repeated after a lost reply
	acquireFails(t, l, "x", b, "", a)
	acquireFails(t, l, "x", b, "another session", a)
	acquire(t, l, "y", b, "", b)
	expectOwner(t, l, "y", b, false) // b's session has not started
	renewSession(t, l, b, time.Minute)
	expectOwner(t, l, "y", b, true)
}

func testTakeover(t *testing.T, f leasesFixture) {
	l := f.Leases
	a, b, c := ownerOn("a"), ownerOn("b"), ownerOn("c")
	const ttl = 10 * time.Minute // the time of a real server also advances by itself
	renewSession(t, l, a, ttl)
	acquire(t, l, "x", a, "", a)
	setFence(t, l, "x", a, 7)
	f.advance(ttl / 2)
	renewSession(t, l, a, ttl)
	f.advance(ttl - time.Minute)
	expectOwner(t, l, "x", withFence(a, 7), true)
	f.advance(time.Minute)
	expectOwner(t, l, "x", withFence(a, 7), false)

	acquire(t, l, "x", b, a.Session, withFence(b, 7)) // the fence stays
	acquireFails(t, l, "x", c, a.Session, withFence(b, 7))
	setFence(t, l, "x", b, 8)

	renewSession(t, l, b, time.Minute)
	if err := l.EndSession(timeout(t), b.Session); err != nil {
		t.Fatal(err)
	}
	expectOwner(t, l, "x", withFence(b, 8), false)
}

func testFences(t *testing.T, f leasesFixture) {
	l := f.Leases
	a, b := ownerOn("a"), ownerOn("b")
	acquire(t, l, "x", a, "", a)
	const large = 1<<62 + 1 // a float64 cannot represent it
	for _, step := range []struct {
		owner persistence.Owner
		fence int64
		want  persistence.Owner
	}{
		{a, 9, withFence(a, 9)},
		{a, 9, withFence(a, 9)},   // repeated after a lost reply
		{b, 9, withFence(a, 9)},   // not higher
		{b, 8, withFence(a, 9)},   // lower
		{b, 10, withFence(b, 10)}, // higher, but lower as a string
		{a, 9, withFence(b, 10)},
		{a, large, withFence(a, large)},
		{b, large - 1, withFence(a, large)},
		{b, large + 1, withFence(b, large+1)},
	} {
		setFence(t, l, "x", step.owner, step.fence)
		expectOwner(t, l, "x", step.want, false)
	}
	acquire(t, l, "x", b, "", withFence(b, large+1))
	setFence(t, l, "new", a, 3)
	expectOwner(t, l, "new", withFence(a, 3), false)
}

func testRelease(t *testing.T, f leasesFixture) {
	l := f.Leases
	a, b := ownerOn("a"), ownerOn("b")
	for _, convo := range []string{"x", "y", "z"} {
		acquire(t, l, convo, a, "", a)
	}
	acquire(t, l, "other", b, "", b)
	if err := l.Release(timeout(t), a.Session, []string{"x", "y", "other"}); err != nil {
		t.Fatal(err)
	}
	expectNoOwner(t, l, "x")
	expectNoOwner(t, l, "y")
	expectOwner(t, l, "z", a, false)
	expectOwner(t, l, "other", b, false)
}

func testExpiry(t *testing.T, f leasesFixture) {
	l := f.Leases
	a, b := ownerOn("a"), ownerOn("b")
	for _, convo := range []string{"acquired", "touched", "fenced", "unused", "touched by others"} {
		acquire(t, l, convo, a, "", a)
	}
	f.advance(OwnerTTL / 2)
	acquire(t, l, "acquired", a, "", a)
	setFence(t, l, "fenced", a, 0)
	if err := l.Touch(timeout(t), a.Session, []string{"touched", "missing"}); err != nil {
		t.Fatal(err)
	}
	if err := l.Touch(timeout(t), b.Session, []string{"touched by others"}); err != nil {
		t.Fatal(err)
	}
	f.advance(OwnerTTL/2 + time.Second)
	for _, convo := range []string{"acquired", "touched", "fenced"} {
		expectOwner(t, l, convo, a, false)
	}
	for _, convo := range []string{"unused", "touched by others", "missing"} {
		expectNoOwner(t, l, convo)
	}
}

// testManyConvos uses more conversations than fit in one pipeline.
func testManyConvos(t *testing.T, f leasesFixture) {
	l := f.Leases
	a, b := ownerOn("a"), ownerOn("b")
	convos := make([]string, 2*maxPipeline+3)
	claims := make([]persistence.Claim, len(convos))
	for i := range convos {
		convos[i] = fmt.Sprint("many-", i)
		claims[i] = persistence.Claim{Convo: convos[i], Fence: int64(i)}
	}
	last := len(convos) - 1
	setFence(t, l, convos[1], b, 5)
	if err := l.SetFences(timeout(t), a, claims); err != nil {
		t.Fatal(err)
	}
	for i, convo := range convos {
		if i == 1 {
			expectOwner(t, l, convo, withFence(b, 5), false)
		} else {
			expectOwner(t, l, convo, withFence(a, int64(i)), false)
		}
	}
	if err := l.Release(timeout(t), a.Session, convos[1:]); err != nil {
		t.Fatal(err)
	}
	expectOwner(t, l, convos[0], a, false)
	expectOwner(t, l, convos[1], withFence(b, 5), false)
	expectNoOwner(t, l, convos[last])
	for _, err := range []error{l.Release(timeout(t), a.Session, nil), l.SetFences(timeout(t), a, nil), l.Touch(timeout(t), a.Session, nil)} {
		if err != nil {
			t.Errorf("without conversations: %v", err)
		}
	}
}

func testInvalidOwners(t *testing.T, f leasesFixture) {
	l := f.Leases
	for name, o := range map[string]persistence.Owner{
		"no session": {Node: "a"},
		"no node":    {Session: "s"},
		"space":      {Session: "s 1", Node: "a"},
		"newline":    {Session: "s", Node: "a", Address: "h:1\n"},
	} {
		if _, err := l.Acquire(timeout(t), []string{"x"}, o, ""); err == nil {
			t.Errorf("%s: Acquire succeeded, want an error", name)
		}
		if err := l.SetFences(timeout(t), o, []persistence.Claim{{Convo: "x"}}); err == nil {
			t.Errorf("%s: SetFences succeeded, want an error", name)
		}
		if err := l.RenewSession(timeout(t), o.Session, o.Node, o.Address, time.Second); err == nil {
			t.Errorf("%s: RenewSession succeeded, want an error", name)
		}
	}
	if err := l.SetFences(timeout(t), ownerOn("a"), []persistence.Claim{{Convo: "x", Fence: -1}}); err == nil {
		t.Error("SetFences accepted a negative fence")
	}
	expectNoOwner(t, l, "x")
}

func testInvalidValues(t *testing.T, f leasesFixture) {
	l := f.Leases
	a := ownerOn("a")
	for i, value := range []string{"", "x", "7", "7 s n", "-7 s n h:1", "7 s n h:1 more", "7  n h:1", "x s n h:1", "{}"} {
		convo := fmt.Sprint("invalid-", i)
		set := func() {
			if err := l.redis.connections.Load().client.Set(timeout(t), l.convoKey(convo), value, 0).Err(); err != nil {
				t.Fatal(err)
			}
		}
		set()
		expectNoOwner(t, l, convo)
		acquire(t, l, convo, a, "", a)
		set()
		setFence(t, l, convo, a, 1)
		expectOwner(t, l, convo, withFence(a, 1), false)
	}
}

func TestOwnerRoundTrip(t *testing.T) {
	t.Parallel()
	printable := &unicode.RangeTable{R16: []unicode.Range16{{Lo: '!', Hi: '~', Stride: 1}}, LatinOffset: 1}
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringOfN(rapid.RuneFrom(nil, printable), 1, 20, 20)
		o := persistence.Owner{Session: text.Draw(t, "session"), Node: text.Draw(t, "node"), Fence: rapid.Int64Range(0, 1<<62).Draw(t, "fence")}
		if rapid.Bool().Draw(t, "has address") {
			o.Address = text.Draw(t, "host") + ":1"
		}
		value, err := encodeOwner(o)
		if got, ok := decodeOwner(strconv.FormatInt(o.Fence, 10) + " " + value); err != nil || !ok || got != o {
			t.Fatalf("%+v was decoded as %+v, %v", o, got, err)
		}
	})
}

// A Redis Cluster can run only commands whose keys are on one server.
func TestCommandsUseOneKey(t *testing.T) {
	t.Parallel()
	server := miniredis.RunT(t)
	c := newClient(t, "redis://"+server.Addr())
	l := NewLeases(LeasesConfig{Redis: c, Label: "l"})
	sent := 0
	c.connections.Load().client.AddHook(commandHook(func(cmd redis.Cmder) {
		keys := 0
		for _, arg := range cmd.Args()[1:] {
			if key, ok := arg.(string); ok && strings.HasPrefix(key, "l:") {
				keys++
			}
		}
		sent++
		if keys != 1 && cmd.Name() != "hello" && cmd.Name() != "pipeline" {
			t.Errorf("%s uses %d keys, want 1", cmd.Name(), keys)
		}
	}))
	a, convos := ownerOn("a"), []string{"x", "y"}
	renewSession(t, l, a, time.Minute)
	acquire(t, l, "x", a, "", a)
	expectOwner(t, l, "x", a, true)
	ctx := timeout(t)
	if err := errors.Join(
		l.SetFences(ctx, a, []persistence.Claim{{Convo: "x", Fence: 2}, {Convo: "y", Fence: 2}}),
		l.Touch(ctx, a.Session, convos), l.Release(ctx, a.Session, convos), l.EndSession(ctx, a.Session),
	); err != nil {
		t.Fatal(err)
	}
	if sent < 11 {
		t.Errorf("the hook saw %d commands, want at least 11", sent)
	}
}
