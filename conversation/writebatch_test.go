package conversation_test

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"catbird/conversation"
)

// decideAll decides commands one after another, each a second later, and adds them to one batch.
func decideAll(t *testing.T, s conversation.State, fence int64, commands ...conversation.Command) (*conversation.WriteBatch, conversation.State) {
	t.Helper()
	batch := conversation.NewWriteBatch(group, s, fence)
	env := testEnv()
	for i, c := range commands {
		r := request(alice, c)
		r.ID = fmt.Sprintf("id-%d", i+1)
		ch, next, err := conversation.Decide(env, s, r)
		wantCode(t, err, "")
		batch.Add(ch, next)
		s, env.Now = next, env.Now.Add(time.Second)
	}
	return batch, s
}

func add(welcome string, members ...string) conversation.Command {
	return conversation.AddMembers{DIDs: members, Welcome: []byte(welcome)}
}

func remove(did string) conversation.Command { return conversation.Leave{Target: did} }

// Several changes of the same member are merged, because one statement cannot write a row
// twice.
func TestWriteBatchMergesMembers(t *testing.T) {
	at := func(s int) time.Time { return now.Add(time.Duration(s) * time.Second) }
	tests := []struct {
		name     string
		members  []string
		commands []conversation.Command
		want     conversation.MemberChange
		active   bool
	}{
		{
			"joined",
			[]string{alice},
			[]conversation.Command{add("w", bob)},
			conversation.MemberChange{DID: bob, Joined: true, AddedBy: alice, JoinedSeq: 11, At: at(0)},
			true,
		},
		{
			"left",
			[]string{alice, bob},
			[]conversation.Command{remove(bob)},
			conversation.MemberChange{DID: bob, Left: true, LeftSeq: 11, Removed: true, At: at(0)},
			false,
		},
		{
			"joined and left",
			[]string{alice},
			[]conversation.Command{add("w", bob), remove(bob)},
			conversation.MemberChange{DID: bob, Joined: true, AddedBy: alice, JoinedSeq: 11, Left: true, LeftSeq: 12, Removed: true, At: at(1)},
			false,
		},
		{
			"left and came back",
			[]string{alice, bob},
			[]conversation.Command{remove(bob), add("w", bob)},
			conversation.MemberChange{DID: bob, Joined: true, AddedBy: alice, JoinedSeq: 12, At: at(1)},
			true,
		},
		{
			"left, came back, left",
			[]string{alice, bob},
			[]conversation.Command{remove(bob), add("w", bob), remove(bob)},
			conversation.MemberChange{DID: bob, Joined: true, AddedBy: alice, JoinedSeq: 12, Left: true, LeftSeq: 13, Removed: true, At: at(2)},
			false,
		},
		{
			"joined, left, came back",
			[]string{alice},
			[]conversation.Command{add("w", bob), remove(bob), add("w", bob)},
			conversation.MemberChange{DID: bob, Joined: true, AddedBy: alice, JoinedSeq: 13, At: at(2)},
			true,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			batch, s := decideAll(t, stateOf(5, 10, tt.members...), 1, tt.commands...)
			if !reflect.DeepEqual(batch.Members, []conversation.MemberChange{tt.want}) {
				t.Errorf("members %+v, want %+v", batch.Members, tt.want)
			}
			if s.Members.Has(bob) != tt.active {
				t.Errorf("active = %v, want %v", s.Members.Has(bob), tt.active)
			}
			if !batch.ChangesEpochOrMembers() {
				t.Error("ChangesEpochOrMembers() = false")
			}
		})
	}
}

func TestWriteBatchKeepsEveryPeriodAndWelcome(t *testing.T) {
	batch, _ := decideAll(t, stateOf(5, 10, alice), 1, add("first", bob, carol), remove(bob), add("second", bob))
	got := make(map[string]bool)
	for _, w := range batch.Welcomes {
		for _, r := range w.Recipients {
			got[fmt.Sprintf("%s for %s at epoch %d, seq %d", w.Data, r.DID, w.Epoch, w.Seq)] = r.Past
		}
	}
	want := map[string]bool{
		"first for " + bob + " at epoch 6, seq 11":   true,
		"first for " + carol + " at epoch 6, seq 11": false,
		"second for " + bob + " at epoch 8, seq 13":  false,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("welcomes %v, want %v", got, want)
	}
	if s := batch.Superseded; len(s) != 1 || s[0].DID != bob || s[0].JoinedSeq != 11 || s[0].LeftSeq != 12 {
		t.Errorf("superseded changes %+v, want bob's period from 11 to 12", s)
	}
}

func TestWriteBatchAccumulatesChanges(t *testing.T) {
	start := stateOf(5, 10, alice, bob)
	batch, s := decideAll(t, start, 7,
		conversation.Send{Ciphertext: []byte("one"), Epoch: 5},
		conversation.Commit{Commit: commitAt(5)},
		conversation.Send{Ciphertext: []byte("two"), Epoch: 6},
		conversation.Leave{Target: bob}, // no row, because it is an MLS group by now
	)
	if want := (conversation.Version{Epoch: 5, Seq: 10, Fence: 7}); batch.Base != want {
		t.Errorf("base %+v, want %+v", batch.Base, want)
	}
	if batch.Epoch != 6 || batch.Seq != 13 || !batch.MLS || s.Epoch != 6 || s.Seq != 13 {
		t.Errorf("ends at epoch %d, seq %d, MLS %v; want 6, 13, true", batch.Epoch, batch.Seq, batch.MLS)
	}
	if want := []string{"id-1", "id-2", "id-3", "id-4"}; !reflect.DeepEqual(batch.IDs, want) {
		t.Errorf("ids %v, want %v", batch.IDs, want)
	}
	var seqs, epochs []int64
	for _, r := range batch.Rows {
		seqs, epochs = append(seqs, r.Seq), append(epochs, r.Epoch)
	}
	if !reflect.DeepEqual(seqs, []int64{11, 12, 13}) || !reflect.DeepEqual(epochs, []int64{5, 6, 6}) {
		t.Errorf("rows have seqs %v and epochs %v, want [11 12 13] and [5 6 6]", seqs, epochs)
	}
	if len(batch.Records) != 1 || batch.Records[0].ID != "id-4" {
		t.Errorf("records %+v, want one for the change without a row", batch.Records)
	}
	if !batch.At.Equal(now.Add(3*time.Second)) || !batch.LastMessage.Equal(now.Add(2*time.Second)) {
		t.Errorf("at %v, last message %v", batch.At, batch.LastMessage)
	}
	rows, size := batch.Size()
	if rows != 5 || size < len("onetwo")+len(commitAt(5)) { // 3 rows, a member, a record
		t.Errorf("size %d rows, %d bytes; want 5 rows and at least the payload", rows, size)
	}
}

func TestWriteBatchChangesEpochOrMembers(t *testing.T) {
	batch := conversation.NewWriteBatch(group, stateOf(5, 10, alice), 1)
	if !batch.Empty() || batch.ChangesEpochOrMembers() {
		t.Error("a new batch is not empty")
	}
	batch, _ = decideAll(t, stateOf(5, 10, alice), 1, conversation.Send{Ciphertext: []byte("x"), Epoch: 5})
	if batch.Empty() || batch.ChangesEpochOrMembers() {
		t.Errorf("a message: Empty() = %v, ChangesEpochOrMembers() = %v; want false, false", batch.Empty(), batch.ChangesEpochOrMembers())
	}
	batch, _ = decideAll(t, stateOf(5, 10, alice), 1, conversation.Commit{Commit: []byte("x")})
	if batch.Empty() || !batch.ChangesEpochOrMembers() {
		t.Errorf("a commit: Empty() = %v, ChangesEpochOrMembers() = %v; want false, true", batch.Empty(), batch.ChangesEpochOrMembers())
	}
}

func TestWriteBatchSize(t *testing.T) {
	big := make([]byte, 1<<20)
	batch, _ := decideAll(t, stateOf(5, 10, alice), 1,
		conversation.AddMembers{DIDs: []string{bob, carol}, Welcome: big, Commit: big},
		conversation.Send{Ciphertext: big, Epoch: 6})
	rows, size := batch.Size()
	if rows != 7 { // commit, message, two members, the welcome, its two recipients
		t.Errorf("%d rows, want 7", rows)
	}
	if size < 3<<20 || size > 4<<20 { // the welcome is stored once
		t.Errorf("%d bytes, want a bit more than 3 MiB", size)
	}
}
