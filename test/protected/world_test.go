package protected

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls"
	"catbird/mls/mlstest"
	"catbird/test/harness"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	harness.Main(m)
}

const suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"

// user is an account with one device.
type user struct {
	*catbird.Caller
	device   *mlstest.Client
	followed catbird.Members // the members as the last wantAdmins has read them
}

func (u *user) newDevice(id string) *mlstest.Client {
	return mlstest.NewClient(1, u.DID()+"#"+id, conversation.ExtensionRoles)
}

// world is a conversation that alice creates, with the MLS state of its last stored commit.
type world struct {
	t                       *testing.T
	api                     *catbird.Client
	id                      string
	group                   *mlstest.Group
	alice, bob, carol, dave *user
}

func newClient(t *testing.T, urls ...string) *catbird.Client {
	return harness.Client(t, func(c *catbird.Config) { c.DeviceID = "phone" }, urls...)
}

// newWorld returns accounts and a group that the server does not know yet.
func newWorld(t *testing.T, api *catbird.Client) *world {
	id := []byte(rand.Text()[:16])
	w := &world{t: t, api: api, id: hex.EncodeToString(id)}
	for i, u := range []**user{&w.alice, &w.bob, &w.carol, &w.dave} {
		*u = &user{Caller: api.As(fmt.Sprintf("did:plc:%s%d", strings.ToLower(string(id)), i))}
		(*u).device = (*u).newDevice("phone")
	}
	w.group = mlstest.NewGroup(id, w.alice.device)
	return w
}

// newInvited returns a protected conversation to which bob and carol are invited. Only admins have
// permissions.
func newInvited(t *testing.T, api *catbird.Client) *world {
	w := newWorld(t, api)
	w.ok(w.creation(w.roles(w.alice), w.bob, w.carol).send())
	return w
}

// newAccepted is like newInvited, but bob and carol have accepted.
func newAccepted(t *testing.T, api *catbird.Client) *world {
	w := newInvited(t, api)
	w.accept(w.bob, w.carol)
	return w
}

func (w *world) accept(users ...*user) {
	w.t.Helper()
	for _, u := range users {
		w.ok(u.AcceptConvo(w.t.Context(), w.id))
	}
}

func dids(users ...*user) (out []string) {
	for _, u := range users {
		out = append(out, u.DID())
	}
	return out
}

func (*world) roles(admins ...*user) conversation.Roles {
	only := conversation.OnlyAdmins
	return conversation.Roles{Admins: dids(admins...), Add: only, Remove: only, Profile: only}
}

// request is a request with a commit. A test can change its fields before it calls send.
type request struct {
	w                     *world
	caller                *user
	next                  *mlstest.Group
	commit, info, welcome []byte
	hashes                []catbird.KeyPackageHash

	create   bool
	direct   bool
	metadata *catbird.Metadata
	add      []string // selects addMembers, unless create is set
	target   string   // selects leaveConvo
}

func (w *world) request(caller *user, c *mlstest.Commit) *request {
	return &request{w: w, caller: caller, next: c.Next, commit: c.Message, info: c.Next.GroupInfo(false), welcome: c.Welcome}
}

func (w *world) commit(u *user, change mlstest.Change) *request {
	return w.request(u, w.group.Commit(u.device, change))
}

func (w *world) setRoles(u *user, roles conversation.Roles) *request {
	return w.commit(u, mlstest.Change{Extensions: roles.Extensions()})
}

// adding publishes a key package of each added user, and returns a request that uses them.
func (w *world) adding(u *user, change mlstest.Change, added ...*user) *request {
	w.t.Helper()
	var hashes []catbird.KeyPackageHash
	for _, a := range added {
		k := a.device.KeyPackage()
		_, err := a.PublishKeyPackages(w.t.Context(), []catbird.NewKeyPackage{{KeyPackage: k.Message, CipherSuite: suite}}, false)
		w.ok(err)
		change.Add, hashes = append(change.Add, k), append(hashes, hashOf(a, k))
	}
	r := w.commit(u, change)
	r.add, r.hashes = dids(added...), hashes
	return r
}

func hashOf(owner *user, k *mlstest.KeyPackage) catbird.KeyPackageHash {
	return catbird.KeyPackageHash{DID: owner.DID(), Hash: fmt.Sprintf("%x", sha256.Sum256(k.Message))}
}

func (w *world) removing(u, target *user, change mlstest.Change) *request {
	change.Remove = append(change.Remove, target.device)
	return w.commit(u, change).with(func(r *request) { r.target = target.DID() })
}

// creation returns alice's request to create the conversation, which is plain if roles has no admins.
func (w *world) creation(roles conversation.Roles, invited ...*user) *request {
	var change mlstest.Change
	if roles.Admins != nil {
		change.Extensions = roles.Extensions()
	}
	return w.adding(w.alice, change, invited...).with(func(r *request) { r.create = true }).withTree()
}

func (r *request) with(change func(*request)) *request {
	change(r)
	return r
}

func (r *request) withTree() *request {
	return r.with(func(r *request) { r.info = r.next.GroupInfo(true) })
}

func (r *request) withInfo(hook mlstest.Hook) *request {
	return r.with(func(r *request) { r.info = r.next.GroupInfo(r.create, hook) })
}

func (r *request) send() (err error) {
	ctx, id := r.w.t.Context(), r.w.id
	switch {
	case r.create:
		_, err = r.caller.CreateConvo(ctx, catbird.CreateConvo{
			GroupID: id, CipherSuite: suite, InitialMembers: r.add, Commit: r.commit, GroupInfo: r.info, Welcome: r.welcome,
			KeyPackageHashes: r.hashes, Metadata: r.metadata, Direct: r.direct,
		})
	case r.add != nil:
		_, err = r.caller.AddMembers(ctx, catbird.AddMembers{
			ConvoID: id, DIDs: r.add, Commit: r.commit, GroupInfo: r.info, Welcome: r.welcome, KeyPackageHashes: r.hashes,
		})
	case r.target != "":
		_, err = r.caller.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: id, TargetDID: r.target, Commit: r.commit, GroupInfo: r.info})
	default:
		_, err = r.caller.Commit(ctx, catbird.SubmitCommit{ConvoID: id, Commit: r.commit, GroupInfo: r.info})
	}
	if err == nil {
		r.w.group = r.next
	}
	return err
}

// leave removes target without a commit.
func (w *world) leave(u, target *user) error {
	_, err := u.LeaveConvo(w.t.Context(), catbird.LeaveConvo{ConvoID: w.id, TargetDID: target.DID()})
	return err
}

func (w *world) send(u *user, message []byte) error {
	_, err := u.SendMessage(w.t.Context(), catbird.SendMessage{ConvoID: w.id, Epoch: int64(w.group.Epoch), Ciphertext: message})
	return err
}

// Wire formats of an MLSMessage.
const (
	public  = 1
	private = 2
)

// message returns an MLS header for the current epoch, followed by the fields of a PrivateMessage.
func (w *world) message(wire byte, content conversation.ContentType) []byte {
	b := binary.BigEndian.AppendUint64(append([]byte{0, 1, 0, wire}, mlstest.Vector(w.group.ID)...), w.group.Epoch)
	if wire == public {
		b = append(b, 1, 0, 0, 0, 0, 0) // leaf 0, no authenticated data
	}
	return slices.Concat(b, []byte{byte(content)}, mlstest.Vector(), mlstest.Vector([]byte("sender")), mlstest.Vector([]byte("filler")))
}

func (w *world) ok(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// fails checks the name of an error and its reason, which may be "".
func (w *world) fails(err error, code conversation.Code, reason mls.Reason) catbird.Error {
	w.t.Helper()
	var e *catbird.Error
	if !errors.As(err, &e) || e.Name != code || e.Reason != string(reason) || !strings.HasPrefix(e.Message, e.Reason) {
		w.t.Fatalf("got %v, want %s %s", err, code, reason)
	}
	return *e
}

func (w *world) view(u *user) catbird.Convo {
	w.t.Helper()
	v, _, err := u.GetConvo(w.t.Context(), w.id)
	w.ok(err)
	return v
}

// visible returns what a refused request must not change.
func (w *world) visible() string {
	w.t.Helper()
	v := w.view(w.bob)
	members, _ := w.bob.GetMembers(w.t.Context(), w.id) // empty before the conversation exists
	info, _ := w.bob.GetGroupInfo(w.t.Context(), w.id)
	packages, err := w.dave.ListKeyPackages(w.t.Context())
	w.ok(err)
	return fmt.Sprint(v.Epoch, v.LastSeq, v.Creator, v.Protected, members.Members, members.Epoch, info, packages)
}

// wantAdmins checks the admins that reader sees, and that the creator is one of them.
func (w *world) wantAdmins(reader *user, want ...*user) {
	w.t.Helper()
	members, err := reader.GetMembers(w.t.Context(), w.id)
	w.ok(err)
	reader.followed, err = reader.UpdateMembers(w.t.Context(), w.id, reader.followed)
	w.ok(err)
	if fmt.Sprint(reader.followed.Members) != fmt.Sprint(members.Members) {
		w.t.Errorf("the changes add up to %v, but the whole list is %v", reader.followed.Members, members.Members)
	}
	var got []string
	for _, m := range members.Members {
		if m.Admin {
			got = append(got, m.DID)
		}
	}
	slices.Sort(got)
	if creator := w.view(reader).Creator; !slices.Equal(got, dids(want...)) || len(want) > 0 && !slices.Contains(got, creator) {
		w.t.Fatalf("got the admins %v and the creator %s, want %v", got, creator, dids(want...))
	}
}
