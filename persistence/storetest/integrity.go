package storetest

import (
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var integrityTests = []test{
	{name: "IntegrityWithoutDamage", ownStore: true, run: integrityWithoutDamage},
	{name: "IntegrityFindsDamage", ownStore: true, run: integrityFindsDamage},
	{name: "IntegritySince", ownStore: true, run: integritySince},
	{name: "IntegrityIgnoresExpiredMessages", ownStore: true, run: integrityIgnoresExpiredMessages},
	{name: "IntegrityLimitsExamples", ownStore: true, run: integrityLimitsExamples},
	{name: "DamagedLogsRemainUsable", ownStore: true, run: damagedLogsRemainUsable},
	{name: "GrowthAveragesRecentMessages", ownStore: true, run: growthAveragesRecentMessages},
}

func growthAveragesRecentMessages(_ *testing.T, f *fixture) {
	const day = 24 * time.Hour
	alice := f.did("alice")
	convo := f.convoAt(now().Add(-50*day), alice)
	empty, err := f.Store.Growth(f.ctx)
	f.ok(err, "estimate the growth")
	equal(f, empty.Bytes > 0 && empty.DailyBytes == 0, true, "a database without messages has a size, and does not grow")

	// Two messages are in the window, and span ten days.
	for _, age := range []time.Duration{40 * day, 10 * day, 0} {
		f.executeDirectAt(envAt(now().Add(-age)), convo, alice, conversation.Send{Ciphertext: make([]byte, 5002-persistence.EntryOverhead)})
	}
	got, err := f.Store.Growth(f.ctx)
	f.ok(err, "estimate the growth")
	equal(f, got.DailyBytes, 1000, "bytes a day")
}

func integrityWithoutDamage(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	f.expectNoDamage("in an empty database")
	f.convo(alice)
	h := f.newClaimedMLS(alice, bob)
	h.append(f.request(h.convo, bob, send(1, "1")), f.request(h.convo, bob, conversation.Leave{}))
	f.newWithCommits(3, alice, bob)
	f.expectNoDamage("with conversations")
}

// newAlternatingLog creates a conversation with alternating messages and commits, up to seq 8 and
// epoch 4, which the test can damage.
func (f *fixture) newAlternatingLog(alice string) (convo string, ids []string) {
	f.t.Helper()
	convo = f.convo(alice)
	for i := range int64(4) {
		ids = append(ids, f.executeDirect(convo, alice, send(i, "m")).ID)
		ids = append(ids, f.executeDirect(convo, alice, conversation.Commit{Commit: []byte("c")}).ID)
	}
	return convo, ids
}

func (f *fixture) rawMessage(convo, sender string, kind conversation.Kind, epoch int64, seq *int64) {
	f.t.Helper()
	f.ok(f.Raw.InsertMessage(f.ctx, RawMessage{
		ID: newID(), Convo: convo, Sender: sender, Kind: kind, Epoch: epoch, Seq: seq, Ciphertext: []byte("raw"), At: now(),
	}), "insert a row")
}

func (f *fixture) rawDelete(id string) {
	f.t.Helper()
	f.ok(f.Raw.DeleteMessage(f.ctx, id), "delete a row")
}

func integrityFindsDamage(t *testing.T, f *fixture) {
	alice := f.did("alice")
	type want struct{ duplicates, missing, gaps, mismatches bool }
	for _, c := range []struct {
		name   string
		damage func(convo string, ids []string)
		want   want
	}{
		{"two commits at one epoch", func(convo string, _ []string) {
			f.rawMessage(convo, alice, conversation.KindCommit, 2, new(int64(9)))
			f.ok(f.Raw.SetVersion(f.ctx, convo, 4, 9), "update the conversation")
		}, want{duplicates: true}},
		{"a commit is missing", func(_ string, ids []string) { f.rawDelete(ids[3]) }, want{missing: true, gaps: true}},
		{"a message is missing", func(_ string, ids []string) { f.rawDelete(ids[4]) }, want{gaps: true}},
		{"a duplicate seq", func(convo string, _ []string) {
			f.rawMessage(convo, alice, conversation.KindApp, 2, new(int64(5)))
		}, want{gaps: true}},
		{"a row without seq", func(convo string, _ []string) {
			f.rawMessage(convo, alice, conversation.KindApp, 2, nil)
		}, want{gaps: true}},
		{"the epoch is too high", func(convo string, _ []string) {
			f.ok(f.Raw.SetVersion(f.ctx, convo, 5, 8), "damage the conversation")
		}, want{mismatches: true}},
		{"the epoch is too low", func(convo string, _ []string) {
			f.ok(f.Raw.SetVersion(f.ctx, convo, 3, 8), "damage the conversation")
		}, want{mismatches: true}},
		{"the seq is too high", func(convo string, _ []string) {
			f.ok(f.Raw.SetVersion(f.ctx, convo, 4, 9), "damage the conversation")
		}, want{mismatches: true}},
	} {
		convo, ids := f.newAlternatingLog(alice)
		before := f.integrity(time.Time{})
		c.damage(convo, ids)
		after := f.integrity(time.Time{})
		for _, kind := range []struct {
			name          string
			before, after persistence.Finding
			want          bool
		}{
			{"duplicate epochs", before.DuplicateEpochs, after.DuplicateEpochs, c.want.duplicates},
			{"missing epochs", before.MissingEpochs, after.MissingEpochs, c.want.missing},
			{"sequence gaps", before.SequenceGaps, after.SequenceGaps, c.want.gaps},
			{"epoch mismatches", before.EpochMismatches, after.EpochMismatches, c.want.mismatches},
		} {
			found := kind.after.Count > kind.before.Count
			equal(f, found, kind.want, c.name+": "+kind.name)
			equal(f, hasExampleFor(kind.after, convo), kind.want, c.name+": the conversation is among the examples of "+kind.name)
		}
	}
}

func hasExampleFor(in persistence.Finding, convo string) bool {
	return slices.ContainsFunc(in.Examples, func(e persistence.Example) bool { return e.Convo == convo && e.Detail != "" })
}

func integritySince(t *testing.T, f *fixture) {
	alice := f.did("alice")
	at := envAt(now().Add(-71 * time.Hour))
	at.Policy.Retention = 0
	old := f.convoAt(at.Now, alice)
	var ids []string
	for i := range int64(4) {
		ids = append(ids, f.executeDirectAt(at, old, alice, send(i, "m")).ID)
		ids = append(ids, f.executeDirectAt(at, old, alice, conversation.Commit{Commit: []byte("c")}).ID)
	}
	f.rawDelete(ids[3])
	f.ok(f.Raw.InsertMessage(f.ctx, RawMessage{
		ID: newID(), Convo: old, Sender: alice, Kind: conversation.KindCommit, Epoch: 3, Seq: new(int64(9)), Ciphertext: []byte("raw"), At: at.Now,
	}), "insert a row")
	f.ok(f.Raw.SetVersion(f.ctx, old, 4, 9), "update the conversation")
	for _, c := range []struct {
		since time.Time
		want  int64
	}{{time.Time{}, 1}, {now().Add(-48 * time.Hour), 0}, {now().Add(-96 * time.Hour), 1}} {
		got := f.integrity(c.since)
		equal(f, got.DuplicateEpochs.Count, c.want, "duplicate epochs")
		equal(f, got.MissingEpochs.Count, c.want, "missing epochs")
		equal(f, got.SequenceGaps.Count, c.want, "gaps")
		equal(f, got.EpochMismatches.Count, 0, "mismatches")
	}
}

// Operators may delete old rows by hand, which leaves no record. That is not damage.
func integrityIgnoresExpiredMessages(t *testing.T, f *fixture) {
	alice := f.did("alice")
	convo, ids := f.newAlternatingLog(alice)
	for _, i := range []int{0, 2} { // only the expired messages, not the commits
		f.rawDelete(ids[i])
	}
	f.expectNoDamage("after old messages were deleted")
	for _, i := range []int{1, 3, 4} { // all old rows
		f.rawDelete(ids[i])
	}
	f.expectNoDamage("after all old rows were deleted")
	equal(f, f.log(convo, alice).LastSeq, 8, "last seq")

	// A message that never expires, followed by one that does.
	h := f.newClaimed(alice)
	forever := env()
	forever.Policy.Retention = 0
	h.appendAt(forever, f.request(h.convo, alice, send(0, "stays")))
	h.appendAt(expiredEnv(), f.request(h.convo, alice, send(0, "goes")))
	h.execute(alice, send(0, "stays"))
	f.updateUnread(h.convo)
	equal(f, f.deleteExpired(noRetention, 100).Messages, 1, "messages deleted")
	f.expectNoDamage("after a message between others has expired")
}

func integrityLimitsExamples(t *testing.T, f *fixture) {
	alice := f.did("alice")
	for range 12 {
		h := f.newWithMessages(3, alice)
		f.rawDelete(f.log(h.convo, alice).Messages[1].ID)
	}
	got := f.integrity(time.Time{}).SequenceGaps
	equal(f, got.Count, 12, "gaps")
	equal(f, len(got.Examples), 10, "examples")
}

// Damaged logs can be read and continued, without further damage.
func damagedLogsRemainUsable(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo, ids := f.newAlternatingLog(alice)
	f.rawMessage(convo, alice, conversation.KindCommit, 2, new(int64(9))) // a duplicate epoch, and a seq that is too low
	f.rawDelete(ids[4])
	before := f.integrity(time.Time{})

	p := f.log(convo, alice)
	equal(f, p.LastSeq, 9, "last seq")
	f.expectSeqs(p, []int64{1, 2, 3, 4, 6, 7, 8, 9}, "the log")
	f.expectEpochs(f.commits(persistence.CommitsQuery{Convo: convo, Caller: alice}), []int64{1, 2, 2, 3, 4}, "commits")
	equal(f, f.executeDirect(convo, alice, send(4, "next")).Seq, 10, "seq of the next message")
	h := f.claim(f.session().ID, convo)
	equal(f, h.execute(alice, add(bob)).Epoch, 5, "next epoch")

	after := f.integrity(time.Time{})
	equal(f, after.DuplicateEpochs.Count, before.DuplicateEpochs.Count, "duplicate epochs")
	equal(f, after.MissingEpochs.Count, before.MissingEpochs.Count, "missing epochs")
	equal(f, after.SequenceGaps.Count, before.SequenceGaps.Count, "sequence gaps")
}

func (f *fixture) integrity(since time.Time) persistence.Integrity {
	f.t.Helper()
	got, err := f.Store.Integrity(f.ctx, since)
	f.ok(err, "check integrity")
	return got
}

// expectNoDamage fails the test if any conversation is damaged.
func (f *fixture) expectNoDamage(when string) {
	f.t.Helper()
	if got := f.integrity(time.Time{}); !got.Clean() {
		f.t.Fatalf("%s: got damage %+v, want none", when, got)
	}
}
