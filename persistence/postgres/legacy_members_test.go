package postgres

import (
	"errors"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

// Members that the legacy server has added can read the whole log. Members that Catbird
// adds can read from the commit that added them, including later rows of the legacy
// server with and without a seq.
func TestNewMembersOfLegacyConversations(t *testing.T) {
	for name, ddl := range map[string]string{"Plain": minimalLegacySchema, "Full": fullLegacySchema} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, conn := legacyStore(t, ddl, withLegacyServer)
			added := execute(t, s, legacyNoSeq, "did:plc:alice", conversation.AddMembers{DIDs: []string{"did:plc:zoe"}})
			legacySend(t, conn, legacyNoSeq, "did:plc:bob")
			legacyCommit(t, conn, legacyNoSeq, "did:plc:bob", []byte("later"))
			for did, before := range map[string]int{"did:plc:zoe": 0, "did:plc:bob": 4} {
				for _, q := range []persistence.MessagesQuery{{}, {SinceSeq: new(int64(-1))}} {
					q.Convo, q.Caller = legacyNoSeq, did
					got := ids(readPage(t, s, q).Messages)
					if len(got) != before+3 || !slices.Contains(got, added.ID) {
						t.Errorf("%s reads %v, want %d older rows and 3", did, got, before)
					}
				}
				commits, err := s.Commits(timeout(t), persistence.CommitsQuery{Convo: legacyNoSeq, Caller: did, Limit: 50, MaxBytes: 1000})
				if want := min(before, 3) + 2; err != nil || len(commits.Commits) != want {
					t.Errorf("%s reads %d commits, %v; want %d", did, len(commits.Commits), err, want)
				}
			}
		})
	}
}

// The legacy server uses creator_did and is_admin to decide who may remove others.
func TestCreatorChangeUpdatesLegacyColumns(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema)
	admins := func() string {
		t.Helper()
		return value[string](t, conn, `SELECT c.creator_did || ': ' || coalesce(string_agg(m.member_did, ' ' ORDER BY m.member_did), '')
			FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.is_admin WHERE c.id = $1 GROUP BY c.id`, legacyIntact)
	}
	run(t, conn, `UPDATE members SET is_admin = true WHERE member_did IN ('did:plc:alice', 'did:plc:carol#phone')`)
	for _, c := range []struct{ leaves, want string }{
		{"did:plc:alice", "did:plc:bob: did:plc:bob did:plc:carol#phone"}, // bob and carol joined at the same time; carol stays an admin
		{"did:plc:bob", "did:plc:carol#phone: did:plc:carol#phone"},
		{"did:plc:carol#phone", "did:plc:carol#phone: did:plc:carol#phone"},
	} {
		execute(t, s, legacyIntact, c.leaves, conversation.Leave{})
		if got := admins(); got != c.want {
			t.Errorf("after %s has left, creator and admins are %q, want %q", c.leaves, got, c.want)
		}
	}
	// A creator who left under the legacy server has no successor.
	run(t, conn, `UPDATE members SET left_at = now() WHERE convo_id = $1 AND member_did = 'did:plc:alice'`, legacyForked)
	execute(t, s, legacyForked, "did:plc:bob", conversation.Leave{Target: "did:plc:carol#phone"})
	if got := value[string](t, conn, `SELECT creator_did FROM conversations WHERE id = $1`, legacyForked); got != "did:plc:bob" {
		t.Errorf("the creator is %s, want bob", got)
	}
}

func TestDevicesAndConsentWithLegacyServer(t *testing.T) {
	const alice, bob, zoe = "did:plc:alice", "did:plc:bob", "did:plc:zoe"
	s, conn := legacyStore(t, fullLegacySchema, withLegacyServer)
	expect := func(did string, invited bool, devices ...string) {
		t.Helper()
		v, viewErr := s.Convo(timeout(t), legacyIntact, did)
		got, err := s.ListDevices(timeout(t), []string{did})
		same := slices.EqualFunc(got, devices, func(d persistence.Device, id string) bool { return d.ID == id })
		if err := errors.Join(viewErr, err); err != nil || v.Invited != invited || !same {
			t.Errorf("%s: invited %v, devices %q, %v; want %v, %q", did, v.Invited, got, err, invited, devices)
		}
	}
	expect(bob, false, "")
	if _, err := s.PublishKeyPackages(timeout(t), persistence.KeyPackageUpload{Request: &conversation.Request{Caller: bob}, Device: "phone"}); err != nil {
		t.Fatal(err)
	}
	expect(bob, false, "", "phone")
	if _, err := s.RemoveDevice(timeout(t), bob, ""); err != nil {
		t.Fatal(err)
	}
	expect(bob, false, "phone")

	hash := value[[]byte](t, conn, `INSERT INTO key_packages (did, cipher_suite, key_data, expires_at)
		VALUES ($1, $2, 'one', now() + interval '1 day') RETURNING sha256(key_data)`, zoe, suite)
	execute(t, s, legacyIntact, alice, conversation.AddMembers{
		DIDs: []string{zoe}, Commit: []byte("add"), GroupInfo: []byte("info"), KeyPackages: []conversation.KeyPackageRef{{DID: zoe, Hash: hash}},
	})
	run(t, conn, `DELETE FROM key_packages WHERE consumed`)
	expect(zoe, true, "")
	legacySend(t, conn, legacyIntact, zoe)
	expect(zoe, false, "")
	legacyCommit(t, conn, legacyIntact, bob, []byte("later"))
	if _, err := s.GroupInfo(timeout(t), legacyIntact, zoe); !errors.Is(err, persistence.ErrNoGroupInfo) {
		t.Errorf("GroupInfo after a legacy commit: got %v, want ErrNoGroupInfo", err)
	}
}
