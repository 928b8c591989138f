package conversation_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
)

func stateOf(epoch, seq int64, members ...string) conversation.State {
	return conversation.State{Epoch: epoch, Seq: seq, Creator: alice, Members: conversation.Members{}.With(time.Time{}, members...)}
}

func asMLS(s conversation.State) conversation.State {
	s.MLS = true
	return s
}

// The API promises the order of the checks: membership, then the epoch, then all others.
func TestDecideRefusals(t *testing.T) {
	full := testEnv()
	full.Policy.MaxMembers = 3
	three := stateOf(4, 9, alice, bob, carol)
	foreign := privateMessage("other", 4, conversation.ContentCommit)

	tests := []struct {
		name    string
		env     conversation.Env
		state   conversation.State
		caller  string
		command conversation.Command
		want    conversation.Code
	}{
		{"non-member adds, epoch wrong too", testEnv(), three, dave, conversation.AddMembers{DIDs: []string{dave}, ExpectedEpoch: epoch(1)}, conversation.NotMember},
		{"non-member sends", testEnv(), three, dave, conversation.Send{Ciphertext: []byte("x"), Epoch: 1}, conversation.NotMember},
		{"non-member commits", testEnv(), three, dave, conversation.Commit{Commit: []byte("x")}, conversation.NotMember},
		{"non-member leaves", testEnv(), three, dave, conversation.Leave{}, conversation.NotMember},
		{"non-member in an MLS group, no MLS commit", testEnv(), asMLS(three), dave, conversation.Commit{Commit: []byte("x")}, conversation.NotMember},

		{"add: epoch before AlreadyMember", testEnv(), three, bob, conversation.AddMembers{DIDs: []string{carol}, ExpectedEpoch: epoch(3)}, conversation.EpochMismatch},
		{"add: epoch of the header before AlreadyMember", testEnv(), three, bob, conversation.AddMembers{DIDs: []string{carol}, Commit: commitAt(3)}, conversation.EpochMismatch},
		{"add: AlreadyMember before TooManyMembers", full, three, bob, conversation.AddMembers{DIDs: []string{dave, carol}}, conversation.AlreadyMember},
		{"add: the caller", testEnv(), three, bob, conversation.AddMembers{DIDs: []string{bob}}, conversation.AlreadyMember},
		{"add: one too many", full, three, bob, conversation.AddMembers{DIDs: []string{dave}}, conversation.TooManyMembers},

		{"leave: epoch before TargetNotMember", testEnv(), three, bob, conversation.Leave{Target: dave, ExpectedEpoch: epoch(5)}, conversation.EpochMismatch},
		{"leave: TargetNotMember before NotAuthorized", testEnv(), three, bob, conversation.Leave{Target: dave}, conversation.TargetNotMember},
		{"leave: others, not by the creator", testEnv(), three, bob, conversation.Leave{Target: carol}, conversation.NotAuthorized},
		{"leave: the creator, not by the creator", testEnv(), three, bob, conversation.Leave{Target: alice}, conversation.NotAuthorized},
		{"leave: the last member has a stale epoch", testEnv(), stateOf(4, 9, bob), bob, conversation.Leave{ExpectedEpoch: epoch(3)}, conversation.EpochMismatch},

		{"commit: behind", testEnv(), three, bob, conversation.Commit{Commit: []byte("x"), ExpectedEpoch: epoch(3)}, conversation.EpochMismatch},
		{"commit: ahead", testEnv(), three, bob, conversation.Commit{Commit: []byte("x"), ExpectedEpoch: epoch(5)}, conversation.EpochMismatch},
		{"commit: the header is behind", testEnv(), three, bob, conversation.Commit{Commit: commitAt(3)}, conversation.EpochMismatch},
		{"commit: the header is ahead", testEnv(), three, bob, conversation.Commit{Commit: commitAt(5)}, conversation.EpochMismatch},
		{"commit: an epoch beyond int64", testEnv(), three, bob, conversation.Commit{Commit: commitAt(1 << 63)}, conversation.EpochMismatch},
		{"commit: of another group", testEnv(), three, bob, conversation.Commit{Commit: foreign}, conversation.InvalidCommit},
		{"commit: of another group, MLS", testEnv(), asMLS(three), bob, conversation.Commit{Commit: foreign}, conversation.InvalidCommit},
		{"commit: of another group and behind", testEnv(), asMLS(three), bob, conversation.Commit{Commit: privateMessage("other", 3, conversation.ContentCommit)}, conversation.EpochMismatch},
		{"commit: opaque in an MLS group", testEnv(), asMLS(three), bob, conversation.Commit{Commit: []byte("x")}, conversation.InvalidCommit},
		{"commit: InvalidCommit before the epoch in an MLS group", testEnv(), asMLS(three), bob, conversation.Commit{Commit: []byte("x"), ExpectedEpoch: epoch(3)}, conversation.InvalidCommit},
		{"add: opaque commit in an MLS group", testEnv(), asMLS(three), bob, conversation.AddMembers{DIDs: []string{carol}, Commit: []byte("x")}, conversation.InvalidCommit},
		{"add: no commit in an MLS group", testEnv(), asMLS(three), bob, conversation.AddMembers{DIDs: []string{dave}}, conversation.InvalidCommit},
		{"add: an empty commit in an MLS group", testEnv(), asMLS(three), bob, conversation.AddMembers{DIDs: []string{dave}, Commit: []byte{}}, conversation.InvalidCommit},
		{"leave: opaque commit in an MLS group", testEnv(), asMLS(three), bob, conversation.Leave{Target: dave, Commit: []byte("x")}, conversation.InvalidCommit},

		{"send: behind", testEnv(), three, bob, conversation.Send{Ciphertext: []byte("x"), Epoch: 3}, conversation.EpochMismatch},
		{"send: ahead", testEnv(), three, bob, conversation.Send{Ciphertext: []byte("x"), Epoch: 5}, conversation.EpochMismatch},
		{"send: the header is behind", testEnv(), three, bob, conversation.Send{Ciphertext: privateMessage("group", 3, conversation.ContentApplication), Epoch: 4}, conversation.EpochMismatch},
		{"send: the header of a proposal is ahead", testEnv(), three, bob, conversation.Send{Ciphertext: privateMessage("group", 5, conversation.ContentProposal), Epoch: 4}, conversation.EpochMismatch},
		{"send: of another group", testEnv(), three, bob, conversation.Send{Ciphertext: privateMessage("other", 4, conversation.ContentApplication), Epoch: 4}, conversation.InvalidRequest},
		{"send: of another group and behind", testEnv(), three, bob, conversation.Send{Ciphertext: privateMessage("other", 3, conversation.ContentApplication), Epoch: 3}, conversation.EpochMismatch},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			ch, next, err := conversation.Decide(tt.env, tt.state, request(tt.caller, tt.command))
			wantCode(t, err, tt.want)
			if !reflect.DeepEqual(ch, conversation.Change{}) || !reflect.DeepEqual(next, tt.state) {
				t.Errorf("a refused request returned a change: %+v, %+v", ch, next)
			}
		})
	}
}

func TestDecideEpochMismatchHasBothEpochs(t *testing.T) {
	_, _, err := conversation.Decide(testEnv(), stateOf(4, 9, alice), request(alice, conversation.Commit{Commit: commitAt(2)}))
	var e *conversation.Error
	if !errors.As(err, &e) || e.Expected != 2 || e.Current != 4 {
		t.Fatalf("got %#v, want expected 2, current 4", err)
	}
	// An epoch that exceeds int64 is ahead of the conversation's, not behind it.
	_, _, err = conversation.Decide(testEnv(), stateOf(4, 9, alice), request(alice, conversation.Commit{Commit: commitAt(1 << 63)}))
	if !errors.As(err, &e) || e.Expected <= e.Current || e.Final() {
		t.Fatalf("got %#v, want an expected epoch beyond the current one", err)
	}
}

// TestDecideLog checks the row, epoch and seq of each command, with and without MLS.
func TestDecideLog(t *testing.T) {
	opaque := []byte("opaque")
	two := stateOf(4, 9, alice, bob)
	tests := []struct {
		name    string
		state   conversation.State
		command conversation.Command
		kind    conversation.Kind // "": no row
		epoch   int64             // after
		mls     bool
		bytes   []byte
		wantSeq int64
	}{
		{name: "add without a commit", state: two, command: conversation.AddMembers{DIDs: []string{carol}}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10},
		{name: "add with an opaque commit", state: two, command: conversation.AddMembers{DIDs: []string{carol}, Commit: opaque}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: opaque},
		{name: "add with an expected epoch", state: two, command: conversation.AddMembers{DIDs: []string{carol}, Commit: opaque, ExpectedEpoch: epoch(4)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: opaque},
		{name: "add with an MLS commit", state: two, command: conversation.AddMembers{DIDs: []string{carol}, Commit: commitAt(4)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: commitAt(4), mls: true},
		{name: "leave without a commit", state: two, command: conversation.Leave{}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10},
		{name: "leave with an MLS commit", state: two, command: conversation.Leave{Target: bob, Commit: commitAt(4)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: commitAt(4), mls: true},
		{name: "opaque commit", state: two, command: conversation.Commit{Commit: opaque}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: opaque},
		{name: "public MLS commit", state: two, command: conversation.Commit{Commit: publicMessage("group", 4, senderMember, nil, conversation.ContentCommit)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: publicMessage("group", 4, senderMember, nil, conversation.ContentCommit), mls: true},
		{name: "opaque message", state: two, command: conversation.Send{Ciphertext: opaque, Epoch: 4}, kind: conversation.KindApp, epoch: 4, wantSeq: 10, bytes: opaque},
		{name: "MLS message", state: two, command: conversation.Send{Ciphertext: privateMessage("group", 4, conversation.ContentApplication), Epoch: 4}, kind: conversation.KindApp, epoch: 4, wantSeq: 10, bytes: privateMessage("group", 4, conversation.ContentApplication), mls: true},

		{name: "MLS: add with a commit", state: asMLS(two), command: conversation.AddMembers{DIDs: []string{carol}, Commit: commitAt(4)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: commitAt(4), mls: true},
		{name: "MLS: leave without a commit", state: asMLS(two), command: conversation.Leave{ExpectedEpoch: epoch(4)}, epoch: 4, wantSeq: 9, mls: true},
		{name: "MLS: leave with a commit", state: asMLS(two), command: conversation.Leave{Target: bob, Commit: commitAt(4), ExpectedEpoch: epoch(4)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: commitAt(4), mls: true},
		{name: "MLS: commit", state: asMLS(two), command: conversation.Commit{Commit: commitAt(4)}, kind: conversation.KindCommit, epoch: 5, wantSeq: 10, bytes: commitAt(4), mls: true},
		{name: "MLS: opaque message", state: asMLS(two), command: conversation.Send{Ciphertext: opaque, Epoch: 4}, kind: conversation.KindApp, epoch: 4, wantSeq: 10, bytes: opaque, mls: true},
		{name: "MLS: proposal", state: asMLS(two), command: conversation.Send{Ciphertext: privateMessage("group", 4, conversation.ContentProposal), Epoch: 4}, kind: conversation.KindApp, epoch: 4, wantSeq: 10, bytes: privateMessage("group", 4, conversation.ContentProposal), mls: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			ch, next, err := conversation.Decide(testEnv(), tt.state, request(alice, tt.command))
			wantCode(t, err, "")
			if next.Epoch != tt.epoch || next.Seq != tt.wantSeq || next.MLS != tt.mls || (next.Members.Has(alice) && next.Creator != alice) {
				t.Errorf("next state %+v, want epoch %d, seq %d, MLS %v", next, tt.epoch, tt.wantSeq, tt.mls)
			}
			wantResult := conversation.Result{ID: "id-1", Epoch: tt.epoch, Seq: tt.wantSeq, At: now}
			if ch.Result != wantResult {
				t.Errorf("result %+v, want %+v", ch.Result, wantResult)
			}
			if tt.kind == "" {
				if ch.Row != nil {
					t.Fatalf("row %+v, want none", ch.Row)
				}
				if ch.Record == nil || ch.Record.ID != "id-1" || ch.Record.Result != wantResult {
					t.Fatalf("record %+v, want one, because there is no row", ch.Record)
				}
				return
			}
			want := conversation.Row{ID: "id-1", Sender: alice, Kind: tt.kind, Epoch: tt.epoch, Seq: tt.wantSeq, Ciphertext: tt.bytes, At: now}
			if tt.kind == conversation.KindApp {
				want.Expires = now.Add(365 * 24 * time.Hour)
				if tt.name == "MLS: proposal" {
					want.Expires = conversation.ExpiresWithCommit
				}
			}
			if ch.Row == nil || !reflect.DeepEqual(*ch.Row, want) {
				t.Errorf("row %+v, want %+v", ch.Row, want)
			}
			if ch.Record != nil {
				t.Errorf("record %+v, want none without a key", ch.Record)
			}
		})
	}
}

func TestDecideAddMembers(t *testing.T) {
	hash1, hash2 := make([]byte, 32), slices.Repeat([]byte{1}, 32)
	refs := []conversation.KeyPackageRef{{DID: carol, Hash: hash1}, {DID: carol, Hash: hash2}}
	r := request(bob, conversation.AddMembers{
		DIDs: []string{dave, carol}, Welcome: []byte("welcome"), Commit: commitAt(4), KeyPackages: refs,
	})
	before := stateOf(4, 9, alice, bob)
	ch, next, err := conversation.Decide(testEnv(), before, r)
	wantCode(t, err, "")
	if got, want := next.Members.List(), []string{alice, bob, carol, dave}; !slices.Equal(got, want) {
		t.Errorf("members %v, want %v", got, want)
	}
	if got := before.Members.List(); !slices.Equal(got, []string{alice, bob}) {
		t.Errorf("the previous state was modified: %v", got)
	}
	wantMembers := []conversation.MemberChange{
		{DID: dave, Joined: true, AddedBy: bob, JoinedSeq: 10, At: now}, {DID: carol, Joined: true, AddedBy: bob, JoinedSeq: 10, At: now},
	}
	if !reflect.DeepEqual(ch.Members, wantMembers) {
		t.Errorf("members changed %+v, want %+v", ch.Members, wantMembers)
	}
	wantWelcomes := []conversation.Welcome{{
		Data: []byte("welcome"), Recipients: []conversation.Recipient{{DID: dave}, {DID: carol, KeyPackageHash: hash1}, {DID: carol, KeyPackageHash: hash2}},
		Epoch: 5, Seq: 10, At: now,
	}}
	if !reflect.DeepEqual(ch.Welcomes, wantWelcomes) {
		t.Errorf("welcomes %+v, want %+v", ch.Welcomes, wantWelcomes)
	}
	if !reflect.DeepEqual(ch.KeyPackages, refs) {
		t.Errorf("key packages %+v, want both of them", ch.KeyPackages)
	}
	if !ch.ChangesEpochOrMembers() {
		t.Error("ChangesEpochOrMembers() = false for added members")
	}
}

func TestDecideAddMembersWithoutWelcome(t *testing.T) {
	ch, _, err := conversation.Decide(testEnv(), stateOf(4, 9, alice), request(alice, conversation.AddMembers{DIDs: []string{bob}}))
	wantCode(t, err, "")
	if len(ch.Welcomes) != 0 {
		t.Errorf("welcomes %+v, want none", ch.Welcomes)
	}
}

func TestDecideAddMembersUpToTheLimit(t *testing.T) {
	env := testEnv()
	env.Policy.MaxMembers = 4
	add := conversation.AddMembers{DIDs: []string{carol, dave}}
	_, next, err := conversation.Decide(env, stateOf(0, 0, alice, bob), request(alice, add))
	wantCode(t, err, "")
	if next.Members.Len() != 4 {
		t.Errorf("%d members, want 4", next.Members.Len())
	}
	_, _, err = conversation.Decide(env, stateOf(0, 0, alice, bob, "did:plc:erin"), request(alice, add))
	wantCode(t, err, conversation.TooManyMembers)
}

func TestDecideLeave(t *testing.T) {
	anyMemberRemoves := testEnv()
	anyMemberRemoves.Policy.AnyMemberRemoves = true
	withCommit := conversation.MemberChange{Left: true, LeftSeq: 10, At: now}
	tests := []struct {
		name   string
		env    conversation.Env
		caller string
		leave  conversation.Leave
		out    string
		mls    bool
		seq    int64
	}{
		{"the caller", testEnv(), bob, conversation.Leave{}, bob, false, 10},
		{"the caller as the target", testEnv(), bob, conversation.Leave{Target: bob}, bob, false, 10},
		{"the creator leaves", testEnv(), alice, conversation.Leave{}, alice, false, 10},
		{"by the creator", testEnv(), alice, conversation.Leave{Target: carol}, carol, false, 10},
		{"by any member, if the policy allows it", anyMemberRemoves, bob, conversation.Leave{Target: carol}, carol, false, 10},
		{"even the creator, if the policy allows it", anyMemberRemoves, bob, conversation.Leave{Target: alice}, alice, false, 10},
		{"MLS, with a commit", testEnv(), alice, conversation.Leave{Target: carol, Commit: commitAt(4)}, carol, true, 10},
		{"MLS, without a commit: readable up to the current seq", testEnv(), bob, conversation.Leave{}, bob, true, 9},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := stateOf(4, 9, alice, bob, carol)
			s.MLS = tt.mls
			ch, next, err := conversation.Decide(tt.env, s, request(tt.caller, tt.leave))
			wantCode(t, err, "")
			want := withCommit
			want.DID, want.LeftSeq, want.Removed = tt.out, tt.seq, tt.out != tt.caller
			if len(ch.Members) != 1 || ch.Members[0] != want {
				t.Errorf("members changed %+v, want %+v", ch.Members, want)
			}
			if next.Members.Has(tt.out) || next.Members.Len() != 2 {
				t.Errorf("members %v, want two without %s", next.Members.List(), tt.out)
			}
			if !ch.ChangesEpochOrMembers() {
				t.Error("ChangesEpochOrMembers() = false for a member who left")
			}
		})
	}
}

// The last member can leave, even an MLS group without a commit. After that, every request
// is refused.
func TestDecideLastMemberLeaves(t *testing.T) {
	for _, s := range []conversation.State{stateOf(4, 9, bob), asMLS(stateOf(4, 9, bob)), stateOf(4, 9, alice)} {
		last := s.Members.First()
		ch, next, err := conversation.Decide(testEnv(), s, request(last, conversation.Leave{}))
		wantCode(t, err, "")
		if next.Members.Len() != 0 || len(ch.Members) != 1 || !ch.Members[0].Left || next.Creator != last {
			t.Errorf("change %+v, state %+v; want no members and creator %s", ch, next, last)
		}
		for _, c := range []conversation.Command{
			conversation.Leave{}, conversation.AddMembers{DIDs: []string{last}}, conversation.Commit{Commit: []byte("x")}, conversation.Send{Epoch: next.Epoch},
		} {
			_, _, err = conversation.Decide(testEnv(), next, request(last, c))
			wantCode(t, err, conversation.NotMember)
		}
	}
}

// When the creator leaves or is removed, the member who joined first becomes the creator.
func TestDecideCreatorLeaves(t *testing.T) {
	anyMemberRemoves := testEnv()
	anyMemberRemoves.Policy.AnyMemberRemoves = true
	s := stateOf(4, 9, alice)
	for i, did := range []string{dave, bob, carol} {
		s.Members = s.Members.With(now.Add(time.Duration(i/2)*time.Microsecond), did) // dave and bob join at the same time
	}
	for _, r := range []*conversation.Request{request(alice, conversation.Leave{}), request(carol, conversation.Leave{Target: alice})} {
		ch, next, err := conversation.Decide(anyMemberRemoves, s, r)
		wantCode(t, err, "")
		batch := conversation.NewWriteBatch("c", s, 1)
		if batch.Add(ch, next); next.Creator != bob || batch.Creator != bob {
			t.Errorf("the creator is %s, stored as %q; want bob", next.Creator, batch.Creator)
		}
		_, _, err = conversation.Decide(testEnv(), next, request(dave, conversation.Leave{Target: carol}))
		wantCode(t, err, conversation.NotAuthorized)
		ch, after, err := conversation.Decide(testEnv(), next, request(bob, conversation.Leave{Target: carol}))
		wantCode(t, err, "")
		batch = conversation.NewWriteBatch("c", next, 1)
		if batch.Add(ch, after); after.Creator != bob || batch.Creator != "" {
			t.Errorf("new creator %q, want none", batch.Creator)
		}
	}
	// The legacy server does not reassign the role when the creator leaves.
	s.Members = s.Members.Without(alice)
	_, next, err := conversation.Decide(testEnv(), s, request(bob, conversation.AddMembers{DIDs: []string{alice}}))
	wantCode(t, err, "")
	if next.Creator != bob {
		t.Errorf("the creator is %s, want bob, because alice had left", next.Creator)
	}
}

// After leaving, the creator has the same permissions as any non-member.
func TestDecideFormerCreator(t *testing.T) {
	_, _, err := conversation.Decide(testEnv(), stateOf(4, 9, bob, carol), request(alice, conversation.Leave{Target: bob}))
	wantCode(t, err, conversation.NotMember)
}

func TestDecideSend(t *testing.T) {
	send := conversation.Send{Ciphertext: []byte("x"), Epoch: 4, ClientID: "m1", EmbedType: "gif", EmbedURI: "https://example.com/a.gif"}
	ch, _, err := conversation.Decide(testEnv(), stateOf(4, 9, alice), request(alice, send))
	wantCode(t, err, "")
	if ch.Row.ClientID != "m1" || ch.Row.EmbedType != "gif" || ch.Row.EmbedURI != "https://example.com/a.gif" {
		t.Errorf("row %+v lacks fields of the request", ch.Row)
	}
	if ch.ChangesEpochOrMembers() {
		t.Error("ChangesEpochOrMembers() = true for an application message")
	}

	forever := testEnv()
	forever.Policy.Retention = 0
	ch, _, err = conversation.Decide(forever, stateOf(4, 9, alice), request(alice, send))
	wantCode(t, err, "")
	if !ch.Row.Expires.IsZero() {
		t.Errorf("expires at %v, want never", ch.Row.Expires)
	}
}

func TestDecideRecordsKeyedRequests(t *testing.T) {
	commands := []conversation.Command{
		conversation.AddMembers{DIDs: []string{carol}},
		conversation.Leave{},
		conversation.Commit{Commit: []byte("x")},
		conversation.Send{Ciphertext: []byte("x"), Epoch: 4},
	}
	for _, c := range commands {
		t.Run(string(c.Op()), func(t *testing.T) {
			r := request(bob, c)
			r.Key, r.Digest = "k", conversation.DigestOf(c)
			ch, _, err := conversation.Decide(testEnv(), stateOf(4, 9, alice, bob), r)
			wantCode(t, err, "")
			want := &conversation.IdempotencyRecord{ID: "id-1", Caller: bob, Endpoint: c.Op(), Key: "k", Digest: r.Digest, Result: ch.Result}
			if !reflect.DeepEqual(ch.Record, want) {
				t.Errorf("record %+v, want %+v", ch.Record, want)
			}
		})
	}
}

// Decide is a pure function: equal arguments give equal results, and it does not modify them.
func TestDecideIsPure(t *testing.T) {
	s := asMLS(stateOf(4, 9, alice, bob))
	r := request(alice, conversation.AddMembers{DIDs: []string{carol}, Commit: commitAt(4), Welcome: []byte("w")})
	before := fmt.Sprintf("%+v %+v", s, r)
	ch1, next1, err1 := conversation.Decide(testEnv(), s, r)
	ch2, next2, err2 := conversation.Decide(testEnv(), s, r)
	wantCode(t, err1, "")
	wantCode(t, err2, "")
	if !reflect.DeepEqual(ch1, ch2) || !reflect.DeepEqual(next1, next2) {
		t.Error("equal arguments gave different results")
	}
	if after := fmt.Sprintf("%+v %+v", s, r); after != before {
		t.Errorf("arguments were modified:\n%s\n%s", before, after)
	}
}

// A change may use key packages of the accounts that it adds and of the caller. Those of
// others are counted by account.
func TestKeyPackagesOfOthers(t *testing.T) {
	ref := func(did string, n byte) conversation.KeyPackageRef {
		return conversation.KeyPackageRef{DID: did, Hash: slices.Repeat([]byte{n}, 32)}
	}
	addCarol := func(refs ...conversation.KeyPackageRef) *conversation.Request {
		return request(alice+"#phone", conversation.AddMembers{DIDs: []string{carol + "#phone"}, KeyPackages: refs})
	}
	s := stateOf(4, 9, alice+"#phone", bob)
	ch, _, err := conversation.Decide(testEnv(), s, addCarol(ref(carol, 1), ref(alice+"#tablet", 2), ref(carol+"#phone", 3)))
	wantCode(t, err, "")
	if want := []conversation.KeyPackageUse{{Caller: alice, Owner: carol, Count: 2}}; !reflect.DeepEqual(ch.KeyPackageUses, want) {
		t.Errorf("uses %+v, want %+v", ch.KeyPackageUses, want)
	}
	for _, did := range []string{bob, dave} { // a member and a non-member
		_, _, err := conversation.Decide(testEnv(), s, addCarol(ref(carol, 1), ref(did, 2)))
		wantCode(t, err, conversation.InvalidRequest)
	}
}
