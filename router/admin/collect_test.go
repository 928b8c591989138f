package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

// fakeCluster is the cluster as node a sees it.
type fakeCluster struct {
	view    ClusterView
	lease   *persistence.Owner
	err     error // returned by Lease
	request func(ctx context.Context, address string) (Status, error)

	requests, peak, active atomic.Int64 // calls to RequestStatus
}

var statusOfA = Status{
	Name: "a", State: "ready", Version: "v", ActorsEnabled: true, RolloutPercent: 50, ActiveActors: 7, RingVersion: 9,
	Checks: Checks{Database: "healthy", Redis: "healthy", Cluster: "3 members"},
}

func (f *fakeCluster) Status(context.Context) Status { return statusOfA }

func (f *fakeCluster) View() ClusterView {
	v := f.view
	v.Node, v.Members = "a", append([]Member(nil), f.view.Members...)
	return v
}

func (f *fakeCluster) Assignment(string) (int, string) { return 5, "b" }

func (f *fakeCluster) Lease(context.Context, string) (*persistence.Owner, error) {
	return f.lease, f.err
}

func (f *fakeCluster) RequestStatus(ctx context.Context, _, address string) (Status, error) {
	f.requests.Add(1)
	active := f.active.Add(1)
	for peak := f.peak.Load(); active > peak && !f.peak.CompareAndSwap(peak, active); peak = f.peak.Load() {
	}
	defer f.active.Add(-1)
	return f.request(ctx, address)
}

// noVerdicts finds nothing.
type noVerdicts struct{ Verdicts }

func (noVerdicts) Check(context.Context) Verdict { return Verdict{} }

func membersOf(names ...string) []Member {
	var out []Member
	for _, n := range names {
		out = append(out, Member{Name: n, Address: n + ":8081", State: "ready"})
	}
	return out
}

func viewOf(t *testing.T, a *API) ClusterView {
	t.Helper()
	w := request(a, "GET", "/cluster", "")
	var v ClusterView
	if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil || w.Code != http.StatusOK {
		t.Fatalf("/cluster responds with %d %s (%v)", w.Code, w.Body, err)
	}
	return v
}

func TestClusterIncludesTheStatusOfOtherNodes(t *testing.T) {
	c := &fakeCluster{
		view: ClusterView{Members: membersOf("a", "b", "c", "d"), Ring: Ring{Partitions: 100, Version: 1<<53 - 1}},
		request: func(_ context.Context, address string) (Status, error) {
			switch address {
			case "b:8081":
				return Status{Name: "b", ActiveActors: 3, RingVersion: 8, Checks: Checks{Redis: "unreachable"}}, nil
			default:
				return Status{}, errors.New("unreachable")
			}
		},
	}
	v := viewOf(t, newAPIWithCluster(&fakeNode{}, c))
	want := ClusterView{Node: "a", Members: membersOf("a", "b", "c", "d"), Ring: c.view.Ring}
	want.Members[0].setStatus(statusOfA)
	want.Members[1].setStatus(Status{ActiveActors: 3, RingVersion: 8, Checks: Checks{Redis: "unreachable"}})
	if !reflect.DeepEqual(v, want) {
		t.Errorf("/cluster = %+v, want %+v", v, want)
	}
	if body := request(newAPIWithCluster(&fakeNode{}, c), "GET", "/cluster", "").Body.String(); strings.Count(body, `"activeActors":null,"ringVersion":null,"checks":null`) != 2 {
		t.Errorf("the unknown fields of c and d are not null: %s", body)
	}
}

// A node that hangs delays the response by at most collectTimeout, for all callers
// together, and the response contains the other nodes.
func TestHangingNodeDelaysOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{view: ClusterView{Members: membersOf("a", "b", "c")}}
		c.request = func(ctx context.Context, address string) (Status, error) {
			if address == "c:8081" {
				return Status{Name: "c", ActiveActors: 3}, nil
			}
			<-ctx.Done()
			return Status{}, ctx.Err()
		}
		a := newAPIWithCluster(&fakeNode{}, c)
		start := time.Now()
		var callers sync.WaitGroup
		for range 20 {
			callers.Go(func() {
				v := viewOf(t, a)
				if v.Members[1].ActiveActors != nil || v.Members[2].ActiveActors == nil {
					t.Errorf("members %+v, want a status for c but not for b", v.Members)
				}
			})
		}
		callers.Wait()
		if took := time.Since(start); took != collectTimeout {
			t.Errorf("20 calls took %v, want %v", took, collectTimeout)
		}
		if n := c.requests.Load(); n != 2 {
			t.Errorf("20 concurrent calls sent %d requests to two nodes, want 2", n)
		}
	})
}

func TestStatusRequestsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{}
		for i := range 3 * maxStatusRequests {
			c.view.Members = append(c.view.Members, Member{Name: fmt.Sprint("n", i), Address: fmt.Sprint("n", i)})
		}
		c.request = func(_ context.Context, address string) (Status, error) {
			<-time.After(time.Millisecond)
			return Status{Name: address}, nil
		}
		for _, m := range viewOf(t, newAPIWithCluster(&fakeNode{}, c)).Members {
			if m.ActiveActors == nil {
				t.Errorf("the status of %s is missing", m.Name)
			}
		}
		if peak := c.peak.Load(); peak != maxStatusRequests {
			t.Errorf("%d concurrent requests, want %d", peak, maxStatusRequests)
		}
	})
}

// Canceling one caller's context does not affect the other callers that share the result.
func TestCanceledCallerDoesNotAffectOthers(t *testing.T) {
	c := &fakeCluster{view: ClusterView{Members: membersOf("a", "b")}}
	c.request = func(ctx context.Context, _ string) (Status, error) { return Status{Name: "b"}, ctx.Err() }
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if v := newAPIWithCluster(&fakeNode{}, c).collectStatus(canceled); v.Members[1].ActiveActors == nil {
		t.Error("the status of b was not requested")
	}
}

func TestOwner(t *testing.T) {
	owner := persistence.Owner{Node: "c", Session: "s", Address: "c:8081", Fence: 4}
	for _, test := range []struct {
		name  string
		owner persistence.Owner
		lease *persistence.Owner
		err   error
		want  string
	}{
		{"all agree", owner, &persistence.Owner{Node: "c", Session: "s", Fence: 4}, nil, `"lease":{"node":"c","session":"s","fence":4},"claim":{"node":"c","session":"s","fence":4}}`},
		{"no claim", persistence.Owner{}, &persistence.Owner{Node: "c", Session: "s", Fence: 4}, nil, `"lease":{"node":"c","session":"s","fence":4},"claim":null}`},
		{"no Redis", owner, nil, errors.New("down"), `"lease":null,"leaseUnknown":true,"claim":{"node":"c","session":"s","fence":4}}`},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := request(newAPIWithCluster(&fakeNode{owner: test.owner}, &fakeCluster{lease: test.lease, err: test.err}), "GET", "/cluster/owner?convoId=ab", "")
			if want := `{"convoId":"ab","partition":5,"shouldOwn":"b",` + test.want; w.Code != 200 || strings.TrimSpace(w.Body.String()) != want {
				t.Errorf("got %d\n%s, want\n%s", w.Code, w.Body, want)
			}
		})
	}
}
