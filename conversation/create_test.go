package conversation_test

import (
	"reflect"
	"slices"
	"testing"

	"catbird/conversation"
)

func newCreateConvo(change func(*conversation.CreateConvo)) conversation.CreateConvo {
	c := conversation.CreateConvo{Creator: alice, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"}
	if change != nil {
		change(&c)
	}
	return c
}

func createRequest() *conversation.Request {
	return &conversation.Request{ID: "id-1", Convo: group, Caller: alice}
}

// A conversation starts at epoch 0 without a row, or at epoch 1 with a commit.
func TestCreateFirstEpoch(t *testing.T) {
	tests := []struct {
		name     string
		creation conversation.CreateConvo
		epoch    int64
		mls      bool
		bytes    []byte
	}{
		{"alone", newCreateConvo(nil), 0, false, nil},
		{"members, but no commit", newCreateConvo(func(c *conversation.CreateConvo) { c.InitialMembers = []string{bob} }), 0, false, nil},
		{"epoch 1 without a commit: an empty one", newCreateConvo(func(c *conversation.CreateConvo) { c.Epoch = 1 }), 1, false, nil},
		{"MLS commit", newCreateConvo(func(c *conversation.CreateConvo) { c.Commit = commitAt(0) }), 1, true, commitAt(0)},
		{"MLS commit and epoch 1", newCreateConvo(func(c *conversation.CreateConvo) { c.Commit, c.Epoch = commitAt(0), 1 }), 1, true, commitAt(0)},
		{"opaque commit", newCreateConvo(func(c *conversation.CreateConvo) { c.Commit = []byte("x") }), 1, false, []byte("x")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s, batch, err := tt.creation.Create(testEnv(), createRequest())
			wantCode(t, err, "")
			if got := tt.creation.FirstEpoch(); got != tt.epoch {
				t.Errorf("Start() = %d, want %d", got, tt.epoch)
			}
			// One row if it starts at epoch 1, so seq is the epoch.
			if s.Epoch != tt.epoch || s.Seq != tt.epoch || s.MLS != tt.mls || s.Creator != alice {
				t.Errorf("state %+v, want epoch and seq %d, MLS %v, creator alice", s, tt.epoch, tt.mls)
			}
			if batch.Epoch != s.Epoch || batch.Seq != s.Seq || batch.MLS != s.MLS || batch.Convo != group || batch.Base != (conversation.Version{}) {
				t.Errorf("write batch %+v does not lead to the state", batch)
			}
			if tt.epoch == 0 {
				if len(batch.Rows) != 0 || len(batch.Records) != 1 {
					t.Errorf("%d rows, %d records; want none and one", len(batch.Rows), len(batch.Records))
				}
				return
			}
			want := conversation.Row{ID: "id-1", Sender: alice, Kind: conversation.KindCommit, Epoch: 1, Seq: 1, Ciphertext: tt.bytes, At: now}
			if len(batch.Rows) != 1 || !reflect.DeepEqual(batch.Rows[0], want) {
				t.Errorf("rows %+v, want %+v", batch.Rows, want)
			}
		})
	}
}

func TestCreateMembersAndWelcomes(t *testing.T) {
	refs := []conversation.KeyPackageRef{{DID: bob, Hash: hashOf(1)}}
	c := newCreateConvo(func(c *conversation.CreateConvo) {
		c.InitialMembers, c.Welcome, c.KeyPackages, c.Commit = []string{carol, bob}, []byte("welcome"), refs, commitAt(0)
	})
	r := createRequest()
	r.Key, r.Digest = "k", []byte("d")
	s, batch, err := c.Create(testEnv(), r)
	wantCode(t, err, "")
	if got := s.Members.List(); !slices.Equal(got, []string{alice, bob, carol}) {
		t.Errorf("members %v, want alice, bob and carol", got)
	}
	wantMembers := []conversation.MemberChange{
		{DID: alice, Joined: true, AddedBy: alice, JoinedSeq: 1, At: now},
		{DID: carol, Joined: true, AddedBy: alice, JoinedSeq: 1, At: now},
		{DID: bob, Joined: true, AddedBy: alice, JoinedSeq: 1, At: now},
	}
	if !reflect.DeepEqual(batch.Members, wantMembers) {
		t.Errorf("member rows %+v, want %+v", batch.Members, wantMembers)
	}
	wantWelcomes := []conversation.Welcome{{
		Data: []byte("welcome"), Recipients: []conversation.Recipient{{DID: carol}, {DID: bob, KeyPackageHash: hashOf(1)}},
		Epoch: 1, Seq: 1, At: now,
	}}
	if !reflect.DeepEqual(batch.Welcomes, wantWelcomes) {
		t.Errorf("welcomes %+v, want %+v", batch.Welcomes, wantWelcomes)
	}
	if !reflect.DeepEqual(batch.KeyPackages, refs) {
		t.Errorf("key packages %+v, want %+v", batch.KeyPackages, refs)
	}
	if len(batch.Records) != 1 || batch.Records[0].Endpoint != conversation.OpCreate || batch.Records[0].Key != "k" || string(batch.Records[0].Digest) != "d" {
		t.Errorf("records %+v, want one with the request's key and digest", batch.Records)
	}
}

// The creator can be an initial member, too, to add their other devices.
func TestCreateWithTheCreatorAmongTheInitialMembers(t *testing.T) {
	c := newCreateConvo(func(c *conversation.CreateConvo) { c.InitialMembers, c.Welcome = []string{alice, bob}, []byte("w") })
	s, batch, err := c.Create(testEnv(), createRequest())
	wantCode(t, err, "")
	if s.Members.Len() != 2 || len(batch.Members) != 2 || len(batch.Welcomes[0].Recipients) != 2 {
		t.Errorf("%d members, %d member rows, %d recipients; want 2 of each", s.Members.Len(), len(batch.Members), len(batch.Welcomes[0].Recipients))
	}
}

func TestCreateTooManyMembers(t *testing.T) {
	env := testEnv()
	env.Policy.MaxMembers = 2
	c := newCreateConvo(func(c *conversation.CreateConvo) { c.InitialMembers = []string{bob} })
	_, _, err := c.Create(env, createRequest())
	wantCode(t, err, "")
	c.InitialMembers = []string{bob, carol}
	_, batch, err := c.Create(env, createRequest())
	wantCode(t, err, conversation.TooManyMembers)
	if batch != nil {
		t.Error("a refused request returned a write batch")
	}
}
