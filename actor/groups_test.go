package actor

import (
	"encoding/hex"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// protectedConvo is a protected conversation of alice.
type protectedConvo struct {
	id     string
	device *mlstest.Client
	group  *mlstest.Group
}

func (h *harness) newProtected(id byte) *protectedConvo {
	h.t.Helper()
	p := &protectedConvo{id: hex.EncodeToString([]byte{id}), device: mlstest.NewClient(1, alice+"#phone", conversation.ExtensionRoles)}
	c := mlstest.NewGroup([]byte{id}, p.device).Commit(p.device, mlstest.Change{Extensions: conversation.Roles{Admins: []string{alice}}.Extensions()})
	p.group = c.Next
	creation := conversation.CreateConvo{
		Creator: alice, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519", Commit: c.Message, GroupInfo: c.Next.GroupInfo(true),
	}
	r := &conversation.Request{ID: newID(), Convo: p.id, Caller: alice}
	_, batch, err := creation.Create(conversation.Env{Now: time.Now(), Policy: conversation.DefaultPolicy()}, r)
	if err == nil {
		_, _, err = h.store.Create(h.t.Context(), persistence.CreateRequest{Request: r, Convo: creation, Batch: batch})
	}
	if err != nil {
		h.t.Fatal(err)
	}
	return p
}

func (p *protectedConvo) commit() *conversation.Request {
	c := p.group.Commit(p.device, mlstest.Change{})
	p.group = c.Next
	return request(p.id, alice, conversation.Commit{Commit: c.Message, GroupInfo: c.Next.GroupInfo(false)})
}

func (p *protectedConvo) message() conversation.Send {
	return conversation.Send{Epoch: int64(p.group.Epoch), Ciphertext: mlstest.PrivateMessage(p.group.ID, p.group.Epoch, []byte("text"))}
}

func (h *harness) wantGroupLoads(want int) {
	h.t.Helper()
	if got := h.store.Calls(fakestore.LoadGroup); got != want {
		h.t.Fatalf("got %d loads of groups, want %d", got, want)
	}
}

func TestGroupIsLoadedByCommitsAndEvictedWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		p := h.newProtected(1)
		h.do(request(p.id, alice, p.message()))
		h.wantGroupLoads(0)
		h.checkOK(h.start(p.commit(), request(p.id, alice, p.message()), p.commit(), p.commit()))
		h.wantGroupLoads(1)

		time.Sleep(2 * time.Minute) //nolint:forbidigo // advances the clock of synctest
		if !h.reg.Has(p.id) || h.reg.GroupBytes() != 0 || h.reg.find(p.id).snap.Load().state.Group != nil {
			t.Fatalf("got actor %v with %d bytes of groups, want an actor without its group", h.reg.Has(p.id), h.reg.GroupBytes())
		}
		h.do(p.commit())
		h.wantGroupLoads(2)
		if err := h.reg.Release(t.Context(), []string{p.id}); err != nil || h.reg.GroupBytes() != 0 {
			t.Errorf("got %d bytes of groups after the release, %v", h.reg.GroupBytes(), err)
		}
	})
}

func TestGroupsAreBoundedInBytes(t *testing.T) {
	for _, limit := range []int{1, 4000} { // the first limit has room for no group, and the second for a few
		h := newHarness(t, func(c *Config) { c.GroupBytes = limit })
		var all []*protectedConvo
		for id := range byte(5) {
			all = append(all, h.newProtected(id))
		}
		for _, p := range append(all, all...) {
			h.do(p.commit())
			if got := h.reg.GroupBytes(); got > limit {
				t.Fatalf("got %d bytes of groups, want at most %d", got, limit)
			}
		}
		h.wantGroupLoads(10)
	}
}

func TestGroupIsReloadedAfterLostAppendResponse(t *testing.T) {
	h := newHarness(t, nil)
	p := h.newProtected(1)
	h.do(p.commit())
	h.store.Fail(fakestore.Append, fakestore.Fault{Kind: fakestore.ReplyLost})
	h.do(p.commit())
	h.do(p.commit())
	h.wantGroupLoads(2)
}
