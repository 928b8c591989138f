package protected

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls"
	"catbird/mls/mlstest"
)

// refusal is a request that must fail with InvalidCommit.
type refusal struct {
	name    string
	reason  mls.Reason
	request *request
}

func (w *world) refuses(refusals []refusal) {
	outer, before := w.t, w.visible()
	for _, c := range refusals {
		outer.Run(c.name, func(t *testing.T) {
			w.t = t
			w.fails(c.request.send(), conversation.InvalidCommit, c.reason)
		})
	}
	if w.t = outer; w.visible() != before {
		w.t.Errorf("a refused request changed the conversation:\n%s\n%s", before, w.visible())
	}
}

func hooked(hook mlstest.Hook) mlstest.Change { return mlstest.Change{Hooks: []mlstest.Hook{hook}} }

func proposing(p ...*mlstest.Proposal) mlstest.Change { return mlstest.Change{Proposals: p} }

// alter builds a request while the device of u creates other leaves.
func alter(u *user, change func(*mlstest.Client), build func() *request) *request {
	d := u.device
	identity, capabilities, extensions := d.Identity, d.Capabilities, d.LeafExtensions
	defer func() { d.Identity, d.Capabilities, d.LeafExtensions = identity, capabilities, extensions }()
	change(d)
	return build()
}

var lowOrderKey = make([]byte, 32)

func testCreations(t *testing.T, api *catbird.Client) {
	w := newWorld(t, api)
	creation := func(change func(*request)) *request { return w.creation(w.roles(w.alice), w.bob, w.dave).with(change) }
	other := creation(func(*request) {})
	w.refuses([]refusal{
		{"no commit", conversation.ReasonMissingField, creation(func(r *request) { r.commit = nil })},
		{"filler", mls.Malformed, creation(func(r *request) { r.commit = w.message(public, conversation.ContentCommit) })},
		{"another commit", mls.GroupInfoMismatch, creation(func(r *request) { r.commit = other.commit })},
		{"no tree", mls.InvalidTree, creation(func(r *request) { r.info = r.next.GroupInfo(false) })},
		{"truncated GroupInfo", mls.Malformed, creation(func(r *request) { r.info = r.info[:len(r.info)-1] })},
		{"forged GroupInfo", mls.BadSignature, creation(func(*request) {}).withInfo(mlstest.Flip(mlstest.Signature))},
		{"another group", mls.GroupInfoMismatch, creation(func(*request) {}).withInfo(mlstest.Flip(mlstest.GroupID))},
		{"another caller", conversation.ReasonWrongSender, creation(func(r *request) { r.caller = w.carol })},
		{"two admins", conversation.ReasonInvalidAdmins, w.creation(w.roles(w.alice, w.bob), w.bob)},
		{"further member", conversation.ReasonMembersMismatch, creation(func(r *request) { r.add = append(r.add, w.carol.DID()) })},
		{"other key packages", conversation.ReasonKeyPackageMismatch, creation(func(r *request) { r.hashes = other.hashes })},
		{"another welcome", conversation.ReasonWelcomeMismatch, creation(func(r *request) { r.welcome = other.welcome })},
		{"no welcome", conversation.ReasonMissingField, creation(func(r *request) { r.welcome = nil })},
	})
	w.fails(creation(func(r *request) { r.metadata = &catbird.Metadata{Name: "x"} }).send(), conversation.InvalidRequest, "")
	w.ok(other.send())
	if !w.view(w.bob).Protected {
		t.Error("the conversation is not protected")
	}
}

func testUpgrade(t *testing.T, api *catbird.Client) {
	w := newWorld(t, api)
	w.ok(w.creation(conversation.Roles{}, w.bob, w.carol).send())
	w.accept(w.bob)
	w.fails(w.setRoles(w.bob, w.roles(w.bob)).withTree().send(), conversation.NotAuthorized, "")
	further := w.roles(w.alice)
	further.Deviceless = dids(w.dave)
	w.refuses([]refusal{
		{"no tree", mls.InvalidTree, w.setRoles(w.alice, w.roles(w.alice))},
		{"another admin", conversation.ReasonInvalidAdmins, w.setRoles(w.alice, w.roles(w.bob)).withTree()},
		{"further member", conversation.ReasonMembersMismatch, w.setRoles(w.alice, further).withTree()},
	})
	if w.view(w.bob).Protected {
		t.Fatal("a plain conversation is protected")
	}
	w.ok(w.setRoles(w.alice, w.roles(w.alice)).withTree().send())
	if !w.view(w.bob).Protected {
		t.Error("the conversation is not protected")
	}
	w.fails(w.commit(w.bob, hooked(mlstest.Flip(mlstest.Signature))).send(), conversation.InvalidCommit, mls.BadSignature)
	w.fails(w.commit(w.carol, mlstest.Change{}).send(), conversation.NotAccepted, "")
	w.ok(w.commit(w.bob, mlstest.Change{}).send())
}

func testCommits(t *testing.T, api *catbird.Client) {
	w := newAccepted(t, api)
	stale := w.commit(w.bob, hooked(mlstest.Flip(mlstest.Signature))).with(func(r *request) { r.info = nil })
	w.ok(w.commit(w.carol, mlstest.Change{}).send())
	if e := w.fails(stale.send(), conversation.EpochMismatch, ""); len(e.Commits) != 1 {
		t.Errorf("got %d missed commits, want 1", len(e.Commits))
	}
	w.refuses(w.invalidMessages())
	w.refuses(w.invalidLeaves())
	w.refuses(w.invalidExtensions())
	w.refuses(w.invalidMembers())
	w.ok(w.adding(w.alice, mlstest.Change{}, w.dave).send())
	w.ok(w.removing(w.alice, w.carol, mlstest.Change{}).send())
}

func (w *world) invalidMessages() []refusal {
	update := func() *request { return w.commit(w.bob, mlstest.Change{}) }
	return []refusal{
		{"no GroupInfo", conversation.ReasonMissingField, update().with(func(r *request) { r.info = nil })},
		{"filler", mls.Malformed, update().with(func(r *request) { r.commit = w.message(public, conversation.ContentCommit) })},
		{"not MLS", mls.Malformed, update().with(func(r *request) { r.commit = []byte("text") })},
		{"encrypted", mls.NotPublic, update().with(func(r *request) { r.commit = w.message(private, conversation.ContentCommit) })},
		{"forged", mls.BadSignature, w.commit(w.bob, hooked(mlstest.Flip(mlstest.Signature)))},
		{"another caller", conversation.ReasonWrongSender, update().with(func(r *request) { r.caller = w.carol })},
		{"another GroupInfo", mls.GroupInfoMismatch, update().with(func(r *request) { r.info = update().info })},
		{"bare GroupInfo", mls.Malformed, update().with(func(r *request) { r.info = r.info[4:] })},
		{"weak external_pub", mls.Malformed, update().withInfo(mlstest.Set(mlstest.ExternalPub, mlstest.Vector(lowOrderKey)))},
		{"weak path key", mls.InvalidPath, w.commit(w.bob, hooked(mlstest.Set(mlstest.PathKey, lowOrderKey)))},
		{"PSK", mls.InvalidProposal, w.commit(w.bob, proposing(mlstest.PSK([]byte("id"))))},
		{"ReInit", mls.InvalidProposal, w.commit(w.bob, proposing(mlstest.ReInit([]byte("id"), 1)))},
		{"much data", mls.TooLarge, w.commit(w.bob, mlstest.Change{AuthenticatedData: make([]byte, conversation.MaxCommitData+1)})},
	}
}

func (w *world) invalidLeaves() []refusal {
	update := func(change func(*mlstest.Client)) *request {
		return alter(w.bob, change, func() *request { return w.commit(w.bob, mlstest.Change{}) })
	}
	join := func(caller *user, device *mlstest.Client, remove ...*mlstest.Client) *request {
		return w.request(caller, w.group.ExternalCommit(device, mlstest.Change{Remove: remove}))
	}
	return []refusal{
		{"weak leaf key", mls.InvalidPath, w.commit(w.bob, hooked(mlstest.Set(mlstest.EncryptionKey, lowOrderKey)))},
		{"new identity", conversation.ReasonInvalidCredential, update(func(c *mlstest.Client) { c.Identity += "2" })},
		{"no capability", mls.MissingCapability, update(func(c *mlstest.Client) { c.Capabilities.Extensions = nil })},
		{"large leaf", mls.TooLarge, update(func(c *mlstest.Client) {
			c.LeafExtensions = []mls.Extension{{Type: mls.ExtensionApplicationID, Data: mlstest.Vector(make([]byte, conversation.MaxLeaf))}}
		})},
		{"join twice", conversation.ReasonInvalidCredential, join(w.bob, w.bob.newDevice("phone"))},
		{"join with a bad id", conversation.ReasonInvalidCredential, join(w.bob, w.bob.newDevice("a b"))},
		{"join as another account", conversation.ReasonWrongSender, join(w.bob, w.dave.device)},
		{"join and remove", conversation.ReasonInvalidCredential, join(w.bob, w.bob.newDevice("laptop"), w.alice.device)},
	}
}

func (w *world) invalidExtensions() []refusal {
	set := func(extensions ...mls.Extension) *request {
		return w.commit(w.alice, mlstest.Change{Extensions: extensions})
	}
	valid := w.roles(w.alice).Extensions()
	huge := w.roles(w.alice)
	for i := range conversation.MaxRoles / 500 {
		huge.Deviceless = append(huge.Deviceless, fmt.Sprintf("did:web:%s%04d", strings.Repeat("a", 500), i))
	}
	return []refusal{
		{"plain again", conversation.ReasonInvalidExtension, set(valid[0])},
		{"nothing required", conversation.ReasonInvalidExtension, set(valid[1], mlstest.RequiredCapabilities())},
		{"external senders", conversation.ReasonInvalidExtension, set(valid[0], valid[1], mlstest.ExternalSenders(w.dave.device))},
		{"extension twice", mls.Malformed, set(valid[0], valid[1], valid[1])},
		{"unsorted", conversation.ReasonInvalidExtension, w.setRoles(w.alice, w.roles(w.bob, w.alice))},
		{"no admin", conversation.ReasonInvalidAdmins, w.setRoles(w.alice, w.roles())},
		{"stranger as admin", conversation.ReasonInvalidAdmins, w.setRoles(w.alice, w.roles(w.alice, w.dave))},
		{"large extension", mls.TooLarge, w.setRoles(w.alice, huge)},
	}
}

func (w *world) invalidMembers() []refusal {
	add := func(change func(*request)) *request { return w.adding(w.alice, mlstest.Change{}, w.dave).with(change) }
	other := add(func(*request) {})
	hidden := w.roles(w.alice)
	hidden.Deviceless = dids(w.dave)
	forged := w.bob.newDevice("forged").KeyPackage()
	const members, keyPackages = conversation.ReasonMembersMismatch, conversation.ReasonKeyPackageMismatch
	return []refusal{
		{"add without commit", conversation.ReasonMissingField, add(func(r *request) { r.commit, r.info = nil, nil })},
		{"add without welcome", conversation.ReasonMissingField, add(func(r *request) { r.welcome = nil })},
		{"add with another welcome", conversation.ReasonWelcomeMismatch, add(func(r *request) { r.welcome = other.welcome })},
		{"add with other hashes", keyPackages, add(func(r *request) { r.hashes = other.hashes })},
		{"add through commit", keyPackages, add(func(r *request) { r.add = nil })},
		{"add a leaf in another's name", keyPackages, w.adding(w.alice, mlstest.Change{Add: []*mlstest.KeyPackage{forged}}, w.dave).with(func(r *request) {
			r.hashes = append(r.hashes, hashOf(w.alice, forged))
		})},
		{"add nobody", members, w.commit(w.alice, mlstest.Change{}).with(func(r *request) { r.add = dids(w.dave) })},
		{"add unannounced", members, w.setRoles(w.alice, hidden)},
		{"remove unannounced", members, w.removing(w.alice, w.bob, mlstest.Change{}).with(func(r *request) { r.target = "" })},
		{"remove nobody", members, w.commit(w.alice, mlstest.Change{}).with(func(r *request) { r.target = w.bob.DID() })},
		{"remove two", members, w.removing(w.alice, w.bob, mlstest.Change{Remove: []*mlstest.Client{w.carol.device}})},
	}
}

func testProposals(t *testing.T, api *catbird.Client) {
	w := newAccepted(t, api)
	propose := func(p *mlstest.Proposal, hooks ...mlstest.Hook) []byte {
		return w.group.Propose(w.bob.device, p, hooks...).Message
	}
	update := w.group.Propose(w.bob.device, w.group.Update(w.bob.device))
	before := w.visible()
	for _, c := range []struct {
		reason  mls.Reason
		message []byte
	}{
		{mls.NotPublic, w.message(private, conversation.ContentProposal)},
		{conversation.ReasonNotPrivate, w.message(public, conversation.ContentApplication)},
		{conversation.ReasonWrongSender, w.group.Propose(w.carol.device, w.group.Update(w.carol.device)).Message},
		{mls.BadSignature, propose(w.group.Update(w.bob.device), mlstest.Flip(mlstest.Signature))},
		{mls.InvalidProposal, propose(mlstest.Remove(w.group.Index(w.alice.device)))},
		{mls.InvalidProposal, propose(mlstest.Add(w.dave.device.KeyPackage()))},
		{mls.InvalidProposal, propose(mlstest.SetExtensions(w.roles(w.bob).Extensions()...))},
		{mls.TooLarge, append(bytes.Clone(update.Message), make([]byte, conversation.MaxProposal)...)},
	} {
		w.fails(w.send(w.bob, c.message), conversation.InvalidRequest, c.reason)
	}
	if w.visible() != before {
		t.Error("a refused proposal changed the conversation")
	}
	commit := w.commit(w.alice, proposing(update))
	w.fails(commit.send(), conversation.InvalidCommit, mls.UnknownProposal)
	w.ok(w.send(w.bob, update.Message))
	w.fails(w.send(w.bob, propose(mlstest.Remove(w.group.Index(w.bob.device)))), conversation.InvalidRequest, mls.InvalidProposal)
	w.ok(w.send(w.carol, w.message(private, conversation.ContentApplication)))
	w.ok(commit.send())
	w.ok(w.send(w.bob, propose(mlstest.Remove(w.group.Index(w.bob.device)))))
	w.ok(w.commit(w.alice, mlstest.Change{}).send()) // a commit need not include pending proposals
}

func testExternalJoin(t *testing.T, api *catbird.Client) {
	w := newAccepted(t, api)
	tree := func() []byte {
		info, err := w.bob.GetGroupInfo(t.Context(), w.id)
		w.ok(err)
		return info.RatchetTree
	}
	if tree() != nil {
		t.Error("got ratchetTree although the GroupInfo has the tree")
	}
	join := func(device *mlstest.Client, remove ...*mlstest.Client) error {
		return w.request(w.bob, w.group.ExternalCommit(device, mlstest.Change{Remove: remove})).send()
	}
	w.ok(join(w.bob.newDevice("phone"), w.bob.device))
	if !bytes.Equal(tree(), w.group.Tree()) {
		t.Error("ratchetTree is not the group's tree")
	}
	for i := 1; i < conversation.MaxAccountLeaves; i++ {
		w.ok(join(w.bob.newDevice(fmt.Sprint(i))))
	}
	w.fails(join(w.bob.newDevice("last")), conversation.InvalidCommit, mls.TooLarge)
}

func testKeyPackages(t *testing.T, api *catbird.Client) {
	w := newWorld(t, api)
	publish := func(data []byte) error {
		_, err := w.bob.PublishKeyPackages(t.Context(), []catbird.NewKeyPackage{{KeyPackage: data, CipherSuite: suite}}, false)
		return err
	}
	expired := w.bob.newDevice("phone")
	expired.Lifetime = mls.Lifetime{NotAfter: 1}
	valid := w.bob.device.KeyPackage()
	for _, c := range []struct {
		reason mls.Reason
		data   []byte
	}{
		{mls.Malformed, valid.Bare},
		{mls.Malformed, valid.Message[:len(valid.Message)-1]},
		{mls.BadSignature, w.bob.device.KeyPackage(mlstest.Flip(mlstest.Signature)).Message},
		{mls.BadSignature, w.bob.device.KeyPackage(mlstest.Flip(mlstest.LeafSignature)).Message},
		{mls.InvalidKeyPackage, w.bob.device.KeyPackage(mlstest.Set(mlstest.InitKey, lowOrderKey)).Message},
		{mls.InvalidKeyPackage, mlstest.NewClient(2, w.bob.device.Identity, conversation.ExtensionRoles).KeyPackage().Message},
		{mls.Expired, expired.KeyPackage().Message},
		{conversation.ReasonInvalidCredential, w.alice.device.KeyPackage().Message},
		{conversation.ReasonInvalidCredential, w.bob.newDevice("laptop").KeyPackage().Message},
	} {
		w.fails(publish(c.data), conversation.InvalidKeyPackage, c.reason)
	}
	w.ok(publish(valid.Message))
	w.ok(publish(mlstest.NewClient(1, "anybody").KeyPackage(mlstest.Flip(mlstest.Signature)).Message))
	if stored, err := w.bob.ListKeyPackages(t.Context()); len(stored) != 2 {
		t.Errorf("got %d key packages, %v; want 2", len(stored), err)
	}
}

// The requests have valid tokens, which the client gets after the removal.
func testRemovedDevice(t *testing.T, api *catbird.Client) {
	w, ctx := newAccepted(t, api), t.Context()
	w.ok(w.bob.RemoveDevice(ctx, "phone"))
	w.fails(w.bob.AcceptConvo(ctx, w.id), conversation.ExpiredToken, "") // the client makes only one attempt
	rejoin := func() error {
		return w.request(w.bob, w.group.ExternalCommit(w.bob.newDevice("phone"), mlstest.Change{Remove: []*mlstest.Client{w.bob.device}})).send()
	}
	w.fails(w.commit(w.bob, mlstest.Change{}).send(), conversation.InvalidCommit, conversation.ReasonRemovedDevice)
	w.fails(rejoin(), conversation.InvalidCommit, conversation.ReasonRemovedDevice)
	update := w.group.Propose(w.bob.device, w.group.Update(w.bob.device))
	w.fails(w.send(w.bob, update.Message), conversation.InvalidRequest, conversation.ReasonRemovedDevice)
	w.ok(w.request(w.bob, w.group.ExternalCommit(w.bob.newDevice("laptop"), mlstest.Change{})).send())

	w.ok(errorOf(w.bob.PublishKeyPackages(ctx, nil, false)))
	w.ok(rejoin())
}
