package mls_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"

	"catbird/mls"
	"catbird/mls/mlstest"
)

// Every state that valid commits reach is one that a new member accepts.
func TestRandomCommits(t *testing.T) {
	steps := 600
	if testing.Short() {
		steps = 30
	}
	for _, suite := range []mls.Suite{mls.SuiteX25519AES128, mls.SuiteP256} {
		t.Run(fmt.Sprint("suite ", suite), func(t *testing.T) {
			w := walk{rand: rand.New(rand.NewPCG(uint64(suite), 1)), suite: suite, group: buildGroup(suite, 1, 1)}
			g := publicGroup(t, w.group)
			for step := range steps {
				commit, proposals := w.commit()
				next, report, err := applyCommit(t, g, commit, proposals...)
				wantReason(t, err, "")
				wantReason(t, next.VerifyGroupInfo(parseInfo(t, commit.Next.GroupInfo(true))), "")
				if !bytes.Equal(g.Tree(), w.group.Tree()) {
					t.Fatalf("step %d changed the previous epoch", step)
				}
				checkReport(t, g, next, report)
				checkWelcome(t, commit.Welcome, report)
				g, w.group = next, commit.Next
				switch step % 5 {
				case 0:
					g = publicGroup(t, w.group)
				case 1:
					g, err = mls.RestoreGroup(parseInfo(t, w.group.GroupInfo(false)), next.Tree())
					wantReason(t, err, "")
				}
			}
		})
	}
}

type walk struct {
	rand    *rand.Rand
	suite   mls.Suite
	group   *mlstest.Group
	clients int
}

func (w *walk) newClient() *mlstest.Client {
	w.clients++
	return newClient(w.suite, fmt.Sprint("client ", w.clients))
}

func (w *walk) commit() (*mlstest.Commit, []*mlstest.Proposal) {
	g, members := w.group, w.group.Members()
	w.rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	sender, others := members[0], members[1:]
	var change mlstest.Change
	switch w.rand.IntN(10) {
	case 0:
		return g.ExternalCommit(w.newClient(), change), nil
	case 1:
		return g.ExternalCommit(sender, mlstest.Change{Remove: members[:1]}), nil
	case 2:
		change.Extensions = []mls.Extension{{Type: supported, Data: fmt.Append(nil, g.Epoch)}}
	case 3:
		change.Remove = others[:w.rand.IntN(len(others)+1)]
	case 4, 5:
		for _, member := range others[:min(len(others), 3)] {
			p := mlstest.Remove(g.Index(member))
			if w.rand.IntN(2) == 0 {
				p = g.Update(member)
			}
			change.Proposals = append(change.Proposals, g.Propose(member, p))
		}
	case 6, 7:
		change.NoPath, change.Add = true, []*mlstest.KeyPackage{w.newClient().KeyPackage()}
	}
	for range w.rand.IntN(3) {
		change.Add = append(change.Add, w.newClient().KeyPackage())
	}
	return g.Commit(sender, change), change.Proposals
}

// checkReport checks that the reported changes turn the old leaves into the new ones.
func checkReport(t *testing.T, before, after *mls.Group, c *mls.Commit) {
	t.Helper()
	leaves := maps.Collect(before.Leaves())
	replace := func(i uint32, old, leaf *mls.LeafNode) {
		if leaves[i] != old {
			t.Fatalf("epoch %d: the report has the wrong previous leaf %d", after.Epoch(), i)
		}
		if leaves[i] = leaf; leaf == nil {
			delete(leaves, i)
		}
	}
	for _, u := range c.Updated {
		replace(u.Index, u.Old, u.New)
	}
	for _, r := range c.Removed {
		replace(r.Index, r.Leaf, nil)
	}
	for _, a := range c.Added {
		replace(a.Index, nil, a.KeyPackage.Leaf)
	}
	if c.PathLeaf != nil {
		replace(c.Sender, c.SenderLeaf, c.PathLeaf)
	}
	if !maps.Equal(leaves, maps.Collect(after.Leaves())) || c.External != (c.SenderLeaf == nil) {
		t.Fatalf("epoch %d: the report does not explain the new leaves", after.Epoch())
	}
	if c.ExtensionsChanged == reflect.DeepEqual(before.Context().Extensions, after.Context().Extensions) {
		t.Fatalf("epoch %d: ExtensionsChanged is %v", after.Epoch(), c.ExtensionsChanged)
	}
}

func checkWelcome(t *testing.T, message []byte, c *mls.Commit) {
	t.Helper()
	if len(c.Added) == 0 {
		return
	}
	w, err := mls.ParseWelcome(message)
	wantReason(t, err, "")
	if !slices.EqualFunc(w.Recipients, c.Added, func(ref []byte, a mls.Added) bool { return bytes.Equal(ref, a.KeyPackage.Ref()) }) {
		t.Fatal("the Welcome's recipients are not the added key packages")
	}
}

func TestConcurrentCommits(t *testing.T) {
	g := buildGroup(1, 4, 2)
	public := publicGroup(t, g)
	var wg sync.WaitGroup
	for _, member := range g.Members() {
		commit := g.Commit(member, mlstest.Change{Add: []*mlstest.KeyPackage{newClient(1, "new").KeyPackage()}})
		wg.Go(func() {
			next, _, err := public.ApplyCommit(commit.Message, nil, now)
			if err != nil || !bytes.Equal(next.Tree(), commit.Next.Tree()) {
				t.Errorf("the commit of %s gives another tree: %v", member.Identity, err)
			}
		})
	}
	wg.Wait()
}
