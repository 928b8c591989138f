package storetest

import (
	"encoding/hex"
	"strings"
	"testing"

	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/persistence"
)

var groupTests = []test{
	{name: "GroupIsStoredWithItsBatch", run: func(_ *testing.T, f *fixture) {
		p := f.protected()
		h := f.claim(f.session().ID, p.convo)
		equal(f, h.state.Protected, true, "protected")
		equal(f, h.state.Group, nil, "the group of a claim")
		h.state.Group = p.load()
		outdated := *h
		commit := p.commit(mlstest.Change{}, false)
		proposal := p.group.Propose(p.device, mlstest.Remove(0))
		h.append(f.request(p.convo, p.alice, commit), f.request(p.convo, p.alice, conversation.Send{Epoch: 2, Ciphertext: proposal.Message}))
		stored := p.source()
		f.sameBytes(stored.Tree, p.group.Tree(), "tree")
		f.sameBytes(stored.Proposals, mlstest.Vector(proposal.Message), "proposals")
		equal(f, len(stored.Budget) > 0, true, "the commit limit is stored")

		lost := p.first.Commit(p.device, mlstest.Change{})
		wb, _ := outdated.batch(env(), f.request(p.convo, p.alice, conversation.Commit{Commit: lost.Message, GroupInfo: lost.Next.GroupInfo(false)}))
		equal(f, f.appendOne(wb), persistence.Conflict, "append to an outdated base")
		f.sameBytes(p.source().Info, stored.Info, "GroupInfo after a conflict")
	}},
	{name: "GroupCatchesUpFromLog", run: func(_ *testing.T, f *fixture) {
		p := f.protected()
		laptop := mlstest.NewClient(1, p.alice+"#laptop", conversation.ExtensionRoles)
		joined := p.group.ExternalCommit(laptop, mlstest.Change{})
		p.group = joined.Next
		update := p.group.Propose(laptop, p.group.Update(laptop))
		p.storeUnchecked(conversation.Commit{Commit: joined.Message}, conversation.Send{Epoch: 2, Ciphertext: update.Message}, send(2, "text"),
			p.commit(mlstest.Change{Proposals: []*mlstest.Proposal{update}}, false))
		f.sameBytes(p.load().TreeAt(3), p.group.Tree(), "tree")
		f.executeDirect(p.convo, p.alice, p.commit(mlstest.Change{}, false))
	}},
	{name: "GroupCatchesUpFromGroupInfo", run: func(_ *testing.T, f *fixture) {
		p := f.protected()
		commit := p.commit(mlstest.Change{}, true)
		commit.Commit = mlsCommit(p.convo, 1)
		p.storeUnchecked(commit)
		f.executeDirect(p.convo, p.alice, p.commit(mlstest.Change{}, false))
	}},
	{name: "UncheckedGroupInfoAppointsNobody", run: func(_ *testing.T, f *fixture) {
		p := f.protected()
		f.ok(f.Store.Accept(f.ctx, p.convo, p.bob), "accept")
		commit := p.commit(mlstest.Change{Extensions: conversation.Roles{Admins: []string{p.bob}, Deviceless: []string{p.bob}}.Extensions()}, true)
		commit.Commit = mlsCommit(p.convo, 1)
		p.storeUnchecked(commit)
		f.failsWith(f.tryExecuteDirect(p.convo, p.bob, conversation.Leave{Target: p.alice}), conversation.NotAuthorized, "remove the admin")
	}},
	{name: "LostGroupIsRepairedByAdmin", run: func(_ *testing.T, f *fixture) {
		p := f.protected()
		f.ok(f.Store.Accept(f.ctx, p.convo, p.bob), "accept")
		commit := p.commit(mlstest.Change{}, false)
		commit.Commit = mlsCommit(p.convo, 1)
		p.storeUnchecked(commit)
		f.executeDirect(p.convo, p.bob, conversation.Send{Epoch: 2, Ciphertext: mlstest.PrivateMessage(p.group.ID, 2, []byte("text"))})
		repair := p.commit(mlstest.Change{}, true)
		withoutTree := conversation.Commit{Commit: repair.Commit, GroupInfo: p.group.GroupInfo(false)}
		for caller, c := range map[string]conversation.Commit{p.alice: withoutTree, p.bob: repair} {
			err := f.tryExecuteDirect(p.convo, caller, c)
			f.failsWith(err, conversation.InvalidCommit, "commit to a lost group")
			equal(f, strings.Contains(err.Error(), string(conversation.ReasonGroupLost)), true, "reason in "+err.Error())
		}
		f.executeDirect(p.convo, p.alice, repair)
		f.executeDirect(p.convo, p.alice, p.commit(mlstest.Change{}, false))
	}},
	{name: "CreatorFollowsConcurrentConsent", run: func(_ *testing.T, f *fixture) {
		alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
		h := f.newClaimed(alice, bob, carol)
		wb, next := h.batch(env(), f.request(h.convo, alice, conversation.Leave{}))
		equal(f, next.Creator, bob, "creator before anybody has accepted")
		f.ok(f.Store.Accept(f.ctx, h.convo, carol), "accept")
		equal(f, f.appendOne(wb), persistence.Appended, "append")
		equal(f, f.viewOf(h.convo, bob).Creator, carol, "creator")
	}},
	{name: "ConsentOutlastsMembership", run: func(_ *testing.T, f *fixture) {
		alice, sender, silent, brief := f.did("alice"), f.did("sender"), f.did("silent"), f.did("brief")
		h := f.newClaimed(alice, sender, silent)
		h.execute(sender, send(0, "text"))
		requests := []*conversation.Request{f.request(h.convo, alice, add(brief))}
		for _, did := range []string{sender, silent, brief} {
			requests = append(requests, f.request(h.convo, alice, conversation.Leave{Target: did}))
		}
		h.append(requests...)
		for did, want := range map[string]bool{alice: true, sender: true, silent: false, brief: false} {
			got, err := f.Store.Accepted(f.ctx, h.convo, did)
			f.ok(err, "read consent")
			equal(f, got, want, did+" has accepted")
		}
		_, err := f.Store.Accepted(f.ctx, h.convo, f.did("stranger"))
		f.failsWith(err, conversation.NotMember, "consent of a stranger")
	}},
	{name: "InviteeTouchesItsConversations", run: func(_ *testing.T, f *fixture) {
		p := f.protected()
		f.convo(p.alice, p.bob)
		change, err := f.Store.PublishKeyPackages(f.ctx, persistence.KeyPackageUpload{
			Request: &conversation.Request{ID: newID(), Caller: p.bob}, Device: "laptop", Limit: 1,
		})
		f.ok(err, "register a device")
		equal(f, len(change.Convos), 2, "changed conversations")
	}},
}

// protectedConvo is a protected conversation of alice, to which bob is invited.
type protectedConvo struct {
	f                 *fixture
	convo, alice, bob string
	device            *mlstest.Client
	first, group      *mlstest.Group
}

func (f *fixture) protected() *protectedConvo {
	p := &protectedConvo{f: f, convo: newConvoID(), alice: f.did("alice"), bob: f.did("bob")}
	id, err := hex.DecodeString(p.convo)
	f.ok(err, "decode the id")
	p.device = mlstest.NewClient(1, p.alice+"#phone", conversation.ExtensionRoles)
	p.group = mlstest.NewGroup(id, p.device)
	c := p.commit(mlstest.Change{Extensions: conversation.Roles{Admins: []string{p.alice}, Deviceless: []string{p.bob}}.Extensions()}, true)
	creation := conversation.CreateConvo{Creator: p.alice, InitialMembers: []string{p.bob}, Commit: c.Commit, GroupInfo: c.GroupInfo}
	_, _, err = f.Store.Create(f.ctx, f.createRequest(p.convo, creation, env()))
	f.ok(err, "create a protected conversation")
	p.first = p.group
	return p
}

// commit advances p.group by one commit, and returns the command that sends this commit.
func (p *protectedConvo) commit(change mlstest.Change, withTree bool) conversation.Commit {
	c := p.group.Commit(p.device, change)
	p.group = c.Next
	return conversation.Commit{Commit: c.Message, GroupInfo: c.Next.GroupInfo(withTree)}
}

func (p *protectedConvo) source() conversation.GroupSource {
	source, err := p.f.Store.LoadGroup(p.f.ctx, p.convo)
	p.f.ok(err, "load the group")
	return source
}

func (p *protectedConvo) load() *conversation.Group {
	source := p.source()
	return source.Restore()
}

// storeUnchecked stores commands of alice without the checks of a protected conversation, as a node of an earlier
// release does.
func (p *protectedConvo) storeUnchecked(commands ...conversation.Command) {
	f := p.f
	h := f.claim(f.session().ID, p.convo)
	h.state.Protected = false
	for _, c := range commands {
		commit, isCommit := c.(conversation.Commit)
		if isCommit {
			c = conversation.Commit{Commit: commit.Commit}
		}
		wb, next := h.batch(env(), f.request(p.convo, p.alice, c))
		wb.GroupInfo, h.state = commit.GroupInfo, next
		equal(f, f.appendOne(wb), persistence.Appended, "append")
	}
	f.ok(f.Store.EndSession(f.ctx, h.session), "end the session")
}
