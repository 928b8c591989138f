package mls_test

import (
	"bytes"
	"testing"

	"catbird/mls"
	"catbird/mls/mlstest"
)

func wantNamedReason(t *testing.T, err error) {
	t.Helper()
	if err != nil && mls.ReasonOf(err) == "" {
		t.Fatalf("the error has no reason: %v", err)
	}
}

// FuzzApplyCommit signs arbitrary content as a member or a joiner, so that the input passes the
// signature check. A new member must accept the tree after any accepted commit.
func FuzzApplyCommit(f *testing.F) {
	x := newFixture(f, 1)
	joiner := newClient(1, "joiner")
	update := x.group.Propose(x.bob, x.group.Update(x.bob))
	pending, err := x.public.VerifyProposal(update.Message, now)
	wantReason(f, err, "")
	commit := func(external bool, c change, hook mlstest.Hook) *mlstest.Commit {
		if c.Hooks = []mlstest.Hook{hook}; external {
			return x.group.ExternalCommit(joiner, c)
		}
		return x.byAlice(c)
	}
	for _, seed := range []change{
		{},
		withoutPath(x.add("one"), x.add("two")),
		withoutPath(mlstest.PSK([]byte("key"))),
		withoutPath(mlstest.ReInit([]byte("next"), 1)),
		with(mlstest.Remove(1)),
		with(update, mlstest.Remove(2), mlstest.Remove(3)),
		with(mlstest.SetExtensions(mlstest.RequiredCapabilities(supported), mlstest.ExternalSenders(joiner))),
	} {
		for _, external := range []bool{false, true} {
			commit(external, seed, mlstest.Hook{Field: mlstest.Content, Change: func(content []byte) []byte {
				f.Add(content, external)
				return content
			}})
		}
	}
	f.Fuzz(func(t *testing.T, content []byte, external bool) {
		message := commit(external, withoutPath(), set(mlstest.Content, content)).Message
		next, report, err := x.public.ApplyCommit(message, []*mls.Proposal{pending}, now)
		if wantNamedReason(t, err); err == nil {
			checkReport(t, x.public, next, report)
			wantReason(t, next.VerifyEncodedTree(), "")
		}
		if !bytes.Equal(x.public.Tree(), x.group.Tree()) {
			t.Fatal("the commit changed the previous epoch")
		}
	})
}

// FuzzParse passes arbitrary bytes to every function that decodes them.
func FuzzParse(f *testing.F) {
	x := newFixture(f, 1)
	unmerged := x.byAlice(with(mlstest.Remove(3))).Next.Commit(x.alice, withoutPath(x.add("one"), x.add("two")))
	for _, seed := range [][]byte{
		x.bob.KeyPackage().Message, newClient(2, "new").KeyPackage().Bare, x.byAlice(change{}).Message,
		x.group.Propose(x.bob, x.group.Update(x.bob)).Message,
		unmerged.Welcome, unmerged.Next.GroupInfo(true), unmerged.Next.Tree(),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		wantNamedReason(t, verifyKeyPackage(b, now))
		wantNamedReason(t, x.public.VerifyOtherTree(b))
		_, err := mls.ParseWelcome(b)
		wantNamedReason(t, err)
		_, err = x.public.VerifyProposal(b, now)
		wantNamedReason(t, err)
		_, _, err = x.public.ApplyCommit(b, nil, now)
		wantNamedReason(t, err)
		info, err := mls.ParseGroupInfo(b)
		if wantNamedReason(t, err); err != nil {
			return
		}
		_, err = info.ExternalPub()
		wantNamedReason(t, err)
		g, err := mls.NewGroup(info, nil)
		if wantNamedReason(t, err); err == nil && !bytes.Equal(g.Tree(), info.Tree()) {
			t.Fatal("the tree encodes to other bytes")
		}
	})
}
