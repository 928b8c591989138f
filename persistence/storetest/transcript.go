package storetest

import (
	"encoding/hex"
	"testing"

	"catbird/conversation"
	"catbird/internal/workload/transcripts"
	"catbird/persistence"
)

var transcriptTests = []test{
	{name: "TranscriptDirect", ownStore: true, run: func(t *testing.T, f *fixture) { replay(t, f, transcripts.Small(), false) }},
	{name: "TranscriptAppended", ownStore: true, run: func(t *testing.T, f *fixture) { replay(t, f, transcripts.Large(), true) }},
}

// commandOf returns the command that step s recorded.
func commandOf(t *testing.T, s transcripts.Step) conversation.Command {
	t.Helper()
	switch s.Op {
	case transcripts.AddMembers:
		c := conversation.AddMembers{DIDs: s.DIDs, Commit: s.Commit, Welcome: s.Welcome}
		for _, k := range s.KeyPackageHashes {
			hash, err := hex.DecodeString(k.Hash)
			if err != nil {
				t.Fatal(err)
			}
			c.KeyPackages = append(c.KeyPackages, conversation.KeyPackageRef{DID: k.DID, Hash: hash})
		}
		return c
	case transcripts.LeaveConvo:
		return conversation.Leave{Target: s.TargetDID, Commit: s.Commit}
	case transcripts.SendMessage:
		return conversation.Send{Ciphertext: s.Ciphertext, Epoch: s.Epoch}
	default:
		t.Fatalf("unknown step %q", s.Op)
		return nil
	}
}

// replay executes the steps of a recorded group, with or without a claim. The log, the members, the
// welcomes and the key packages must match what the clients recorded.
func replay(t *testing.T, f *fixture, tr *transcripts.Transcript, claimed bool) {
	published := 0
	for _, p := range tr.Accounts {
		for _, k := range p.KeyPackages {
			kp := keyPackage(p.DID, "", now().Add(conversation.MaxKeyPackageLife))
			kp.Data, kp.CipherSuite = k.Data, tr.CipherSuite
			kp.Hash = sum(k.Data)
			f.ok(f.tryPublish(kp, conversation.MaxKeyPackages), "publish")
			published++
		}
	}
	creator := tr.Steps[0].By
	_, _, err := f.Store.Create(f.ctx, f.createRequest(tr.GroupID, conversation.CreateConvo{Creator: creator, CipherSuite: tr.CipherSuite}, env()))
	f.ok(err, "create")

	execute := f.commandRunner(tr.GroupID, claimed)
	members, used, epoch := map[string]bool{creator: true}, 0, int64(0)
	var payloads [][]byte
	welcomes := map[string]persistence.WelcomeView{}
	for i, s := range tr.Steps[1:] {
		c := commandOf(t, s)
		res := execute(s.By, c)
		if s.Op == transcripts.SendMessage {
			payloads = append(payloads, s.Ciphertext)
		} else {
			epoch = s.EpochAfter
			payloads = append(payloads, s.Commit)
		}
		equal(f, res.Epoch, epoch, "epoch after a step")
		equal(f, res.Seq, int64(i+1), "seq after a step")
		used += len(s.KeyPackageHashes)
		for _, did := range s.DIDs {
			members[did] = true
			welcomes[did] = persistence.WelcomeView{Data: s.Welcome, Epoch: res.Epoch, Seq: res.Seq}
		}
		delete(members, s.TargetDID)
	}
	f.expectGroup(tr.GroupID, creator, members, payloads, welcomes)
	left := 0
	for _, p := range tr.Accounts {
		left += len(f.listKeyPackages(p.DID, ""))
	}
	equal(f, left, published-used, "key packages left")
	f.expectNoDamage("after the replay")
}

// commandRunner returns a function that executes a command. In the recorded groups, any member
// can remove others.
func (f *fixture) commandRunner(convo string, claimed bool) func(string, conversation.Command) conversation.Result {
	mls := func() conversation.Env {
		e := env()
		e.Policy.AnyMemberRemoves = true
		return e
	}
	if !claimed {
		return func(caller string, c conversation.Command) conversation.Result {
			return f.executeDirectAt(mls(), convo, caller, c)
		}
	}
	h := f.claim(f.session().ID, convo)
	return func(caller string, c conversation.Command) conversation.Result {
		return resultOf(h.appendAt(mls(), f.request(convo, caller, c)))
	}
}

func (f *fixture) expectGroup(
	convo, caller string, members map[string]bool, payloads [][]byte, welcomes map[string]persistence.WelcomeView,
) {
	f.t.Helper()
	got := f.members(convo, caller)
	equal(f, len(got), len(members), "members")
	for did := range members {
		equal(f, got[did].DID, did, "member")
		if did == caller {
			continue
		}
		w := f.welcome(convo, did)
		f.sameBytes(w.Data, welcomes[did].Data, "welcome of "+did)
		equal(f, w.Epoch, welcomes[did].Epoch, "epoch of the welcome")
		equal(f, w.Seq, welcomes[did].Seq, "seq of the welcome")
	}
	var log []persistence.Message
	for more := true; more; {
		p := f.messages(persistence.MessagesQuery{Convo: convo, Caller: caller, Limit: 25, SinceSeq: new(int64(len(log)))})
		log, more = append(log, p.Messages...), p.More
	}
	equal(f, len(log), len(payloads), "rows of the log")
	for i := range log {
		equal(f, log[i].Seq, int64(i+1), "seq")
		f.sameBytes(log[i].Ciphertext, payloads[i], "payload")
	}
}
