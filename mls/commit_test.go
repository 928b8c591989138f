package mls_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"catbird/mls"
	"catbird/mls/mlstest"
)

type (
	change    = mlstest.Change
	proposals = []*mlstest.Proposal
)

var (
	flip = mlstest.Flip
	set  = mlstest.Set
)

// fixture is a group of four members without blank nodes.
type fixture struct {
	suite      mls.Suite
	group      *mlstest.Group
	public     *mls.Group
	alice, bob *mlstest.Client
}

func newFixture(t testing.TB, suite mls.Suite) fixture {
	g := buildGroup(suite, 4, 2)
	return fixture{suite, g, publicGroup(t, g), g.Members()[0], g.Members()[1]}
}

func forEachSuite(t *testing.T, test func(t *testing.T, f fixture)) {
	for _, suite := range []mls.Suite{mls.SuiteX25519AES128, mls.SuiteP256} {
		t.Run(fmt.Sprint("suite ", suite), func(t *testing.T) { test(t, newFixture(t, suite)) })
	}
}

func hooked(hooks ...mlstest.Hook) change   { return change{Hooks: hooks} }
func with(list ...*mlstest.Proposal) change { return change{Proposals: list} }

func withoutPath(list ...*mlstest.Proposal) change { return change{Proposals: list, NoPath: true} }

func (f fixture) add(name string, hooks ...mlstest.Hook) *mlstest.Proposal {
	return mlstest.Add(newClient(f.suite, name).KeyPackage(hooks...))
}

func (f fixture) addChanged(modify func(*mlstest.Client)) *mlstest.Proposal {
	c := newClient(f.suite, "new")
	modify(c)
	return mlstest.Add(c.KeyPackage())
}

type commitCase struct {
	name   string
	change change
	want   mls.Reason
}

func (f fixture) run(t *testing.T, commit func(change) *mlstest.Commit, cases []commitCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			built := commit(c.change)
			next, report, err := applyCommit(t, f.public, built, c.change.Proposals...)
			wantReason(t, err, c.want)
			if err == nil {
				wantReason(t, next.VerifyGroupInfo(parseInfo(t, built.Next.GroupInfo(true))), "")
			} else if next != nil || report != nil {
				t.Error("a refused commit has a result")
			}
			if !bytes.Equal(f.public.Tree(), f.group.Tree()) {
				t.Fatal("the commit changed the previous epoch")
			}
		})
	}
}

func (f fixture) byAlice(c change) *mlstest.Commit { return f.group.Commit(f.alice, c) }

func TestCommitFraming(t *testing.T) {
	forEachSuite(t, func(t *testing.T, f fixture) {
		f.run(t, f.byAlice, []commitCase{
			{"valid", change{}, ""},
			{"filler", hooked(set(mlstest.Content, bytes.Repeat([]byte{0xff}, 64))), mls.Malformed},
			{"long encoding of a length", hooked(set(mlstest.Content, []byte{0x40, 0, 0})), mls.Malformed},
			{"length beyond the end", hooked(set(mlstest.Content, []byte{0xbf, 0xff, 0xff, 0xff})), mls.Malformed},
			{"short tag", hooked(set(mlstest.ConfirmationTag, []byte{1})), mls.Malformed},
			{"encrypted", hooked(set(mlstest.WireFormat, []byte{0, 2})), mls.NotPublic},
			{"other group", hooked(flip(mlstest.GroupID)), mls.WrongGroup},
			{"other epoch", hooked(flip(mlstest.Epoch)), mls.WrongEpoch},
			{"signature", hooked(flip(mlstest.Signature)), mls.BadSignature},
			{"another member as sender", hooked(flip(mlstest.Sender)), mls.BadSignature},
			{"sender outside the tree", hooked(set(mlstest.Sender, []byte{1, 0x80, 0, 0, 0})), mls.UnknownSender},
		})
	})
}

func TestCommitPath(t *testing.T) {
	forEachSuite(t, func(t *testing.T, f fixture) {
		twice := func(b []byte) []byte { return slices.Repeat(b, 2) }
		fresh := freshKey(t, f.suite)
		f.run(t, f.byAlice, []commitCase{
			{"none for an add", withoutPath(f.add("new")), ""},
			{"none for an empty commit", withoutPath(), mls.InvalidPath},
			{"none for a removal", withoutPath(mlstest.Remove(1)), mls.InvalidPath},
			{"none for an update", withoutPath(f.group.Propose(f.bob, f.group.Update(f.bob))), mls.InvalidPath},
			{"none for extensions", withoutPath(mlstest.SetExtensions()), mls.InvalidPath},
			{"no nodes", hooked(set(mlstest.PathNodes, nil)), mls.InvalidPath},
			{"too many nodes", hooked(mlstest.Hook{Field: mlstest.PathNodes, Change: twice}), mls.InvalidPath},
			{"no secrets", hooked(set(mlstest.PathSecrets, nil)), mls.InvalidPath},
			{"too many secrets", hooked(mlstest.Hook{Field: mlstest.PathSecrets, Change: twice}), mls.InvalidPath},
			{"invalid node key", hooked(set(mlstest.PathKey, make([]byte, len(fresh)))), mls.InvalidPath},
			{"invalid leaf key", hooked(set(mlstest.EncryptionKey, make([]byte, len(fresh)))), mls.InvalidPath},
			{"leaf source", hooked(set(mlstest.LeafSource, []byte{2})), mls.InvalidPath},
			{"leaf signature", hooked(flip(mlstest.LeafSignature)), mls.BadSignature},
			{"parent hash", hooked(flip(mlstest.ParentHash)), mls.BadParentHash},
			{"unchanged leaf key", hooked(set(mlstest.EncryptionKey, f.public.Leaf(0).EncryptionKey)), mls.DuplicateKey},
			{"one key for all nodes", hooked(set(mlstest.PathKey, fresh)), mls.DuplicateKey},
			{"key of an added leaf", change{
				Proposals: proposals{f.add("new", set(mlstest.EncryptionKey, fresh))},
				Hooks:     []mlstest.Hook{set(mlstest.EncryptionKey, fresh)},
			}, mls.DuplicateKey},
		})
	})
}

func freshKey(t *testing.T, suite mls.Suite) []byte {
	k, err := mls.ParseKeyPackage(newClient(suite, "unused").KeyPackage().Message)
	wantReason(t, err, "")
	return k.InitKey
}

func TestCommitProposals(t *testing.T) {
	forEachSuite(t, func(t *testing.T, f fixture) {
		g, remove, psk := f.group, mlstest.Remove, mlstest.PSK([]byte("key"))
		update := g.Propose(f.bob, g.Update(f.bob))
		withheld := g.Propose(f.bob, remove(2))
		withheld.Message = nil
		fresh := freshKey(t, f.suite)
		f.run(t, f.byAlice, []commitCase{
			{"pre-shared key", withoutPath(psk), ""},
			{"ReInit", withoutPath(mlstest.ReInit([]byte("next"), 1)), ""},
			{"member removed and added", with(mlstest.Add(f.bob.KeyPackage()), remove(1)), ""},
			{"unknown reference", with(withheld), mls.UnknownProposal},
			{"unknown type", with(mlstest.Raw(0xf000, []byte{0})), mls.InvalidProposal},
			{"sender removed", with(remove(0)), mls.InvalidProposal},
			{"non-member removed", with(remove(1 << 31)), mls.InvalidProposal},
			{"added leaf removed", with(f.add("new"), remove(4)), mls.InvalidProposal},
			{"removed twice", with(remove(1), remove(1)), mls.InvalidProposal},
			{"updated and removed", with(update, remove(1)), mls.InvalidProposal},
			{"updated twice", with(update, update), mls.InvalidProposal},
			{"sender updated", with(g.Propose(f.alice, g.Update(f.alice))), mls.InvalidProposal},
			{"inline update", with(g.Update(f.bob)), mls.InvalidProposal},
			{"pre-shared key twice", with(psk, psk), mls.InvalidProposal},
			{"short nonce", with(mlstest.Raw(mls.ProposalPSK, []byte{1, 0, 1, 0})), mls.InvalidProposal},
			{"ReInit and more", with(mlstest.ReInit(nil, 1), psk), mls.InvalidProposal},
			{"ExternalInit", with(mlstest.Raw(mls.ProposalExternalInit, mlstest.Vector(fresh))), mls.InvalidProposal},
			{"extensions twice", with(mlstest.SetExtensions(), mlstest.SetExtensions()), mls.InvalidProposal},
			{"tree as context extension", with(mlstest.SetExtensions(mls.Extension{Type: mls.ExtensionRatchetTree})), mls.Malformed},
			{"other suite", with(mlstest.Add(newClient(3-f.suite, "new").KeyPackage())), mls.InvalidKeyPackage},
			{"unsupported suite", with(f.add("new", set(mlstest.CipherSuite, []byte{0, 4}))), mls.UnsupportedSuite},
			{"key package signature", with(f.add("new", flip(mlstest.Signature))), mls.BadSignature},
			{"expired", with(f.addChanged(func(c *mlstest.Client) { c.Lifetime.NotAfter = 1 })), mls.Expired},
			{"member added again", with(mlstest.Add(f.bob.KeyPackage())), mls.DuplicateKey},
			{"encryption key of a member", with(f.add("new", set(mlstest.EncryptionKey, f.public.Leaf(3).EncryptionKey))), mls.DuplicateKey},
			{"key that the path replaces", with(f.add("new", set(mlstest.EncryptionKey, f.public.Leaf(0).EncryptionKey))), mls.DuplicateKey},
			{"same init key", with(f.add("one", set(mlstest.InitKey, fresh)), f.add("two", set(mlstest.InitKey, fresh))), mls.DuplicateKey},
		})
	})
}

func TestCommitCapabilities(t *testing.T) {
	f := newFixture(t, 1)
	extensions, required := mlstest.SetExtensions, mlstest.RequiredCapabilities
	plain := f.addChanged(func(c *mlstest.Client) { c.Capabilities.Extensions = nil })
	f.run(t, f.byAlice, []commitCase{
		{"supported", with(extensions(mls.Extension{Type: supported}, required(supported, 1))), ""},
		{"context extension", with(extensions(mls.Extension{Type: supported + 1})), mls.MissingCapability},
		{"required extension", with(extensions(required(supported + 1))), mls.MissingCapability},
		{"required proposal", with(extensions(mls.Extension{Type: 3, Data: []byte{0, 2, 0, 8, 0}})), mls.MissingCapability},
		{"required credential", with(extensions(mls.Extension{Type: 3, Data: []byte{0, 0, 2, 0, 2}})), mls.MissingCapability},
		{"added without the new extension", with(plain, extensions(mls.Extension{Type: supported})), mls.MissingCapability},
		{"credential that members lack", with(f.addChanged(func(c *mlstest.Client) {
			c.CredentialType, c.Capabilities.Credentials = 9, []uint16{1, 9}
		})), mls.MissingCapability},
	})
	f.group = f.byAlice(with(extensions(mls.Extension{Type: supported}))).Next
	f.public = publicGroup(t, f.group)
	f.run(t, f.byAlice, []commitCase{
		{"added without the extension", with(plain), mls.MissingCapability},
		{"added as the extension is dropped", with(plain, extensions()), ""},
	})
	f.alice.Capabilities.Extensions = nil
	f.run(t, f.byAlice, []commitCase{{"sender drops the capability", change{}, mls.MissingCapability}})
	f.alice.Capabilities.Extensions, f.alice.Capabilities.Suites = []uint16{supported}, nil
	f.run(t, f.byAlice, []commitCase{{"sender drops the suite", change{}, mls.MissingCapability}})
}

func TestExternalCommit(t *testing.T) {
	forEachSuite(t, func(t *testing.T, f fixture) {
		joiner, remove := newClient(f.suite, "new"), mlstest.Remove
		f.run(t, func(c change) *mlstest.Commit { return f.group.ExternalCommit(joiner, c) }, []commitCase{
			{"valid", with(remove(1), mlstest.PSK(nil)), ""},
			{"no path", withoutPath(), mls.InvalidPath},
			{"signature", hooked(flip(mlstest.Signature)), mls.BadSignature},
			{"by an external sender", hooked(set(mlstest.Sender, []byte{2, 0, 0, 0, 0})), mls.UnknownSender},
			{"by a proposing non-member", hooked(set(mlstest.Sender, []byte{3})), mls.UnknownSender},
			{"two removals", with(remove(1), remove(2)), mls.InvalidProposal},
			{"add", with(f.add("other")), mls.InvalidProposal},
			{"extensions", with(mlstest.SetExtensions()), mls.InvalidProposal},
			{"reference", with(f.group.Propose(f.bob, remove(2))), mls.InvalidProposal},
			{"ExternalInit twice", with(mlstest.Raw(mls.ProposalExternalInit, mlstest.Vector(freshKey(t, f.suite)))), mls.InvalidProposal},
		})
		f.run(t, func(c change) *mlstest.Commit { return f.group.ExternalCommit(f.bob, c) }, []commitCase{
			{"rejoin", with(remove(1)), ""},
			{"rejoin without removal", change{}, mls.DuplicateKey},
			{"rejoin with the old key", change{
				Proposals: proposals{remove(1)},
				Hooks:     []mlstest.Hook{set(mlstest.EncryptionKey, f.public.Leaf(1).EncryptionKey)},
			}, mls.DuplicateKey},
		})
	})
}

func TestVerifyProposal(t *testing.T) {
	f := newFixture(t, 1)
	g, service, joiner := f.group, newClient(1, "service"), newClient(1, "new")
	external, newMember := mls.Sender{Type: mls.SenderExternal}, mls.Sender{Type: mls.SenderNewMemberProposal}
	update := func(hook mlstest.Hook) *mlstest.Proposal { return g.Propose(f.bob, g.Update(f.bob, hook)) }
	for name, c := range map[string]struct {
		proposal *mlstest.Proposal
		want     mls.Reason
	}{
		"member leaves":             {g.Propose(f.bob, mlstest.Remove(1)), ""},
		"external sender":           {g.ProposeAs(external, service, mlstest.Remove(1)), ""},
		"new member":                {g.ProposeAs(newMember, joiner, mlstest.Add(joiner.KeyPackage())), ""},
		"forged external sender":    {g.ProposeAs(external, joiner, mlstest.Remove(1)), mls.BadSignature},
		"unknown external sender":   {g.ProposeAs(mls.Sender{Type: mls.SenderExternal, Index: 1}, service, mlstest.Remove(1)), mls.UnknownSender},
		"external update":           {g.ProposeAs(external, service, g.Update(f.bob)), mls.InvalidProposal},
		"new member removes":        {g.ProposeAs(newMember, joiner, mlstest.Remove(1)), mls.UnknownSender},
		"new member adds another":   {g.ProposeAs(newMember, joiner, f.add("other")), mls.BadSignature},
		"update of another leaf":    {g.Propose(f.alice, g.Update(f.bob)), mls.BadSignature},
		"update with wrong source":  {update(set(mlstest.LeafSource, []byte{3, 0})), mls.InvalidProposal},
		"update with the old key":   {update(set(mlstest.EncryptionKey, f.public.Leaf(1).EncryptionKey)), mls.DuplicateKey},
		"update with another's key": {update(set(mlstest.EncryptionKey, f.public.Leaf(2).EncryptionKey)), mls.DuplicateKey},
		"commit":                    {&mlstest.Proposal{Message: f.byAlice(change{}).Message}, mls.Malformed},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := f.public.VerifyProposal(c.proposal.Message, now)
			if wantReason(t, err, c.want); err != nil {
				return
			}
			_, report, err := f.public.ApplyCommit(f.byAlice(with(c.proposal)).Message, []*mls.Proposal{p}, now)
			if wantReason(t, err, ""); !slices.Equal(report.Proposals, []*mls.Proposal{p}) {
				t.Error("the commit does not report the proposal")
			}
		})
	}
}

func TestPendingProposalsBecomeInvalid(t *testing.T) {
	f := newFixture(t, 1)
	add := f.group.Propose(f.bob, f.addChanged(func(c *mlstest.Client) { c.Lifetime.NotAfter = uint64(now.Unix()) }))
	p, err := f.public.VerifyProposal(add.Message, now)
	wantReason(t, err, "")
	_, _, err = f.public.ApplyCommit(f.byAlice(with(add)).Message, []*mls.Proposal{p}, now.Add(time.Second))
	wantReason(t, err, mls.Expired)

	later := f.byAlice(change{}).Next
	_, _, err = publicGroup(t, later).ApplyCommit(later.Commit(f.alice, with(add)).Message, []*mls.Proposal{p}, now)
	wantReason(t, err, mls.UnknownProposal)
}
