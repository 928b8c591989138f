package conversation

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"catbird/mls"
	"catbird/mls/mlstest"
)

func TestRolesEncoding(t *testing.T) {
	roles := Roles{Admins: []string{"did:a:b"}, Remove: OnlyAdmins}
	if got, want := roles.Extensions()[1].Data, "\x01\x08\x07did:a:b\x00\x00\x01\x00\x00"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for name, data := range map[string]string{
		"empty":           "",
		"version":         "\x02\x08\x07did:a:b\x00\x00\x01\x00\x00",
		"not a DID":       "\x01\x08\x07dad:a:b\x00\x00\x01\x00\x00",
		"fragment":        "\x01\x0a\x09did:a:b#c\x00\x00\x01\x00\x00",
		"duplicate":       "\x01\x10\x07did:a:b\x07did:a:b\x00\x00\x01\x00\x00",
		"permission":      "\x01\x08\x07did:a:b\x00\x00\x02\x00\x00",
		"short hash":      "\x01\x08\x07did:a:b\x00\x00\x01\x00\x01x",
		"trailing byte":   "\x01\x08\x07did:a:b\x00\x00\x01\x00\x00\x00",
		"truncated":       "\x01\x08\x07did:a:b\x00\x00\x01\x00",
		"overlong prefix": "\x01\x40\x08\x07did:a:b\x00\x00\x01\x00\x00",
	} {
		if _, ok := decodeRoles([]byte(data)); ok {
			t.Errorf("%s: accepted", name)
		}
	}
}

func FuzzRoles(f *testing.F) {
	roles := Roles{Admins: []string{"did:a:b"}, Deviceless: []string{"did:a:b", "did:a:c"}, ProfileHash: make([]byte, 32)}
	device := mlstest.NewSeededClient("seed", 1, "did:a:b#c", ExtensionRoles)
	f.Add(roles.Extensions()[1].Data)
	f.Add(device.KeyPackage().Message)
	f.Add(mlstest.NewGroup([]byte("id"), device, roles.Extensions()...).GroupInfo(true))
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, ok := decodeRoles(data); ok && !bytes.Equal(r.Extensions()[1].Data, data) {
			t.Errorf("%x has a second encoding", data)
		}
		announced, listed := announcesRoles(data), listsRoles(data)
		if info, err := mls.ParseGroupInfo(data); err == nil {
			if _, found := mls.FindExtension(info.Context.Extensions, ExtensionRoles); found != announced {
				t.Errorf("got announced %v, want %v", announced, found)
			}
		}
		if k, err := mls.ParseKeyPackage(data); err == nil && k.Leaf.Credential.Type == mls.CredentialBasic && k.Leaf.Supports(ExtensionRoles) != listed {
			t.Errorf("got listed %v", listed)
		}
	})
}

func TestBudget(t *testing.T) {
	const leaves, interval = 200, 2 * time.Second
	env := Env{Now: time.Unix(1e9, 0)}
	var b budget
	spend := func(account string, wait time.Duration) {
		t.Helper()
		next, err := decodeBudget(b.encode()).spend(env, account, leaves)
		var e *Error
		if refused := errors.As(err, &e); refused != (wait > 0) || refused && (e.Code != RateLimitExceeded || e.RetryAfter != wait) {
			t.Fatalf("got %#v, want a wait of %v", err, wait)
		}
		if err == nil {
			b = next
		}
	}
	for range CommitBurst {
		spend("a", 0)
	}
	spend("a", interval)
	spend("b", 0)
	env.Now = env.Now.Add(interval)
	spend("a", 0)
	spend("a", interval)
	if _, kept := b["b"]; kept {
		t.Error("the budget keeps an account that has its whole burst")
	}
}

func TestFullGroupAdmitsFewDevices(t *testing.T) {
	for _, c := range []struct {
		own, change int
		external    bool
		allowed     bool
	}{
		{ReservedLeaves - 1, 1, true, true},
		{ReservedLeaves, 1, true, false},
		{MaxAccountLeaves, 0, true, true},
		{1, 1, false, false},
		{1, 0, false, true},
	} {
		tr := transition{
			caller: "a", details: &mls.Commit{External: c.external},
			before: roster{"a": c.own, "others": MaxGroupLeaves}, after: roster{"a": c.own + c.change, "others": MaxGroupLeaves},
		}
		if err := tr.checkSize(); (err == nil) != c.allowed {
			t.Errorf("%+v: got %v", c, err)
		}
	}
	if most := MaxGroupLeaves + ReservedLeaves*DefaultPolicy().MaxMembers; most > mls.MaxLeaves || most*MaxLeaf > mls.MaxTotalLeafSize {
		t.Errorf("a group of %d leaves can exceed the limits of package mls", most)
	}
}

func TestPendingProposalsAreBounded(t *testing.T) {
	device := mlstest.NewClient(1, "did:a:b#c", ExtensionRoles)
	group := mlstest.NewGroup([]byte("id"), device, Roles{Admins: []string{"did:a:b"}}.Extensions()...)
	g := (&GroupSource{Info: group.GroupInfo(true)}).Restore()
	g.pending = make([]*mls.Proposal, MaxPendingProposals)
	_, err := g.withProposal(Env{}, "did:a:b", group.Propose(device, group.Update(device)).Message)
	if mls.ReasonOf(err) != mls.TooLarge {
		t.Errorf("got %v, want TooLarge", err)
	}
}
