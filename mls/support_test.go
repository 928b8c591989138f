package mls_test

import (
	"fmt"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/mls"
	"catbird/mls/mlstest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// supported is an extension type that all clients of the tests support.
const supported = 0xf000

var now = time.Unix(1_800_000_000, 0)

func newClient(suite mls.Suite, name string) *mlstest.Client {
	return mlstest.NewSeededClient(name, suite, name, supported)
}

// buildGroup returns a group of n members. Every step-th member has committed a path, so with a
// step of 2 no parent node is blank.
func buildGroup(suite mls.Suite, n, step int) *mlstest.Group {
	creator := newClient(suite, "member 0")
	var add []*mlstest.KeyPackage
	for i := 1; i < n; i++ {
		add = append(add, newClient(suite, fmt.Sprint("member ", i)).KeyPackage())
	}
	g := mlstest.NewGroup([]byte("group"), creator, mlstest.ExternalSenders(newClient(suite, "service")))
	g = g.Commit(creator, mlstest.Change{Add: add}).Next
	for i, members := step, g.Members(); i < n; i += step {
		g = g.Commit(members[i], mlstest.Change{}).Next
	}
	return g
}

func parseInfo(t testing.TB, b []byte) *mls.GroupInfo {
	t.Helper()
	info, err := mls.ParseGroupInfo(b)
	wantReason(t, err, "")
	return info
}

func publicGroup(t testing.TB, g *mlstest.Group) *mls.Group {
	t.Helper()
	public, err := mls.NewGroup(parseInfo(t, g.GroupInfo(true)), nil)
	wantReason(t, err, "")
	return public
}

// wantReason expects no error if want is empty.
func wantReason(t testing.TB, err error, want mls.Reason) {
	t.Helper()
	if mls.ReasonOf(err) != want || want == "" && err != nil {
		t.Fatalf("got error %v, want reason %q", err, want)
	}
}

// applyCommit verifies the proposals that were sent as messages, and then applies the commit.
func applyCommit(t testing.TB, g *mls.Group, c *mlstest.Commit, proposals ...*mlstest.Proposal) (*mls.Group, *mls.Commit, error) {
	t.Helper()
	var pending []*mls.Proposal
	for _, p := range proposals {
		if p.Message != nil {
			verified, err := g.VerifyProposal(p.Message, now)
			wantReason(t, err, "")
			pending = append(pending, verified)
		}
	}
	return g.ApplyCommit(c.Message, pending, now)
}
