package router

import (
	"context"
	"fmt"
	"math"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/test/tier"
)

// A request reserves about as much memory as it allocates, and the largest one fits into
// one account's share. The test is not parallel, because others allocate too.
func TestReservedBytesMatchAllocatedBytes(t *testing.T) {
	tier.More(t)
	for _, tt := range []struct {
		size    int // of the commit and of the welcome
		chunked bool
	}{{conversation.MaxCommit, false}, {conversation.MaxCommit, true}, {13 << 17, false}, {1 << 16, false}} {
		t.Run(fmt.Sprint(tt), func(t *testing.T) {
			half := strings.Repeat("A", tt.size/3*4)
			body := `{"convoId":"` + group + `","didList":["` + bob + `"],"idempotencyKey":"k","commit":"` + half + `","welcomeMessage":"` + half + `"}`
			var before, after runtime.MemStats
			var reserved int64
			e := newBareEnv(t, nil)
			e.rt.config.Dispatcher = fakeDispatcher{execute: func(context.Context, *conversation.Request) (conversation.Result, error) {
				runtime.ReadMemStats(&after)
				reserved = e.rt.inFlight.bytes.Load()
				return conversation.Result{}, nil
			}}
			r := withToken(alice, httptest.NewRequest("POST", "/xrpc/"+Prefix+"addMembers", strings.NewReader(body)))
			if tt.chunked {
				r.ContentLength = -1
			}
			runtime.ReadMemStats(&before)
			e.serve(r).want(t, "")
			allocated := int64(after.TotalAlloc - before.TotalAlloc)
			t.Logf("a body of %d MiB allocates %d MiB and reserves %d MiB", len(body)>>20, allocated>>20, reserved>>20)
			if allocated > reserved || allocated < reserved*3/4 {
				t.Errorf("%d bytes are reserved for %d that were allocated", reserved, allocated)
			}
		})
	}
}

// blockingVerifier waits on tokens of mallory until the request is canceled, as if a DID document
// never arrived.
type blockingVerifier struct {
	fakeVerifier
	started chan struct{}
}

const mallory = "did:plc:mallory"

func (b blockingVerifier) Verify(ctx context.Context, token, nsid string, admit func(auth.Caller) error) (auth.Caller, error) {
	if token != mallory {
		return b.fakeVerifier.Verify(ctx, token, nsid, admit)
	}
	b.started <- struct{}{}
	<-ctx.Done()
	return auth.Caller{}, ctx.Err()
}

// Only requests with a valid token count as in flight.
func TestUnauthenticatedRequestsAreNotInFlight(t *testing.T) {
	t.Parallel()
	v := blockingVerifier{started: make(chan struct{})}
	e := newBareEnv(t, func(c *Config) { c.Verifier, c.MaxInFlight = v, 1 })
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for range 10 {
		wg.Go(func() { e.serve(withToken(mallory, newRequest("GET", epochPath, "")).WithContext(ctx)) })
		<-v.started
	}
	e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, "")
	cancel()
	wg.Wait()
}

func TestOneAccountLeavesRoomForOthers(t *testing.T) {
	t.Parallel()
	s := newBlockingDispatcher()
	e := newBareEnv(t, func(c *Config) { c.Dispatcher, c.MaxInFlight = s, 24 })
	var wg sync.WaitGroup
	for _, did := range []string{alice, alice + "#phone", alice + "#tablet", alice, bob} {
		wg.Go(func() { e.serve(withToken(did, newRequest("GET", epochPath, ""))).want(t, "") })
		<-s.started
	}
	e.serve(withToken(alice+"#watch", newRequest("GET", epochPath, ""))).want(t, conversation.Overloaded)
	close(s.proceed)
	wg.Wait()
	e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, "")
}

// A process with little memory runs few large reads at a time. The others wait, and requests of other kinds do not.
func TestLargeReadsTakeTurns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reading atomic.Int64
		proceed := make(chan struct{})
		e := newBareEnv(t, func(c *Config) {
			c.Memory = 230 << 20
			c.Store = fakeStore{messages: func(persistence.MessagesQuery) (persistence.MessagesPage, error) {
				reading.Add(1)
				<-proceed
				return persistence.MessagesPage{}, nil
			}}
		})
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() {
				e.serve(withToken(alice, newRequest("GET", "/xrpc/"+Prefix+"getMessages?convoId=a", ""))).want(t, "")
			})
		}
		synctest.Wait()
		if n := reading.Load(); n != 3 {
			t.Errorf("%d requests read at once, want 3", n)
		}
		e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, "")
		close(proceed)
		wg.Wait()
	})
}

// Even if many accounts use as much as they can, others can still send requests.
func TestManyAccountsLeaveRoomForOthers(t *testing.T) {
	t.Parallel()
	f := newInFlight(defaultInFlight, math.MaxInt64)
	for i := range 100 {
		did := fmt.Sprintf("did:plc:busy%d", i)
		for {
			if c := (&request{}); f.acquire(c, did) != nil || f.reserve(c, 64<<10) != nil {
				break
			}
		}
	}
	other := &request{}
	if err := f.acquire(other, alice); err != nil {
		t.Fatal(err)
	}
	if err := f.reserve(other, 1<<20); err != nil {
		t.Error(err)
	}
}

// The rate limit of an address counts only requests without a valid token, and does not
// affect requests with one.
func TestRateLimitOfAddresses(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	e := newBareEnv(t, func(c *Config) {
		c.RateLimit, c.RateBurst = 1, 2
		c.Clock = func() time.Time { return now }
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	})
	call := func(did, path, peer, forwarded string) response {
		r := newRequest("GET", path, "")
		r.RemoteAddr = peer
		if forwarded != "" {
			r.Header["X-Forwarded-For"] = strings.Split(forwarded, ";")
		}
		return e.serve(withToken(did, r))
	}
	const public, proxy = "198.51.100.7:1", "10.0.0.1:1"
	call("", epochPath, public, "").want(t, conversation.AuthenticationRequired)
	call(mallory, "/nowhere", public, "").want(t, conversation.MethodNotFound)
	if a := call("", epochPath, public, "").want(t, conversation.RateLimitExceeded); a.header.Get("Retry-After") != "1" {
		t.Errorf("Retry-After %q, want 1", a.header.Get("Retry-After"))
	}
	call("", epochPath, proxy, "203.0.113.1, 198.51.100.7").want(t, conversation.RateLimitExceeded)
	call("", epochPath, "198.51.100.8:1", "203.0.113.1").want(t, conversation.AuthenticationRequired) // not a trusted proxy
	call(alice, epochPath, public, "").want(t, "")
}
