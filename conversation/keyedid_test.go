package conversation_test

import (
	"slices"
	"testing"
	"time"
	"uuid"

	"catbird/conversation"
)

// A key is remembered for at least a day, at any time of day, even if the clocks of two nodes
// differ.
func TestKeyedID(t *testing.T) {
	id := func(at time.Time) string { return conversation.KeyedID("c", alice, "k", at) }
	for _, clock := range []string{"00:00:00", "12:00:00", "23:59:59"} {
		at, err := time.Parse("2006-01-02 15:04:05", "2026-12-16 "+clock)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := uuid.Parse(id(at))
		if err != nil || parsed[6]>>4 != 8 || parsed[8]>>6 != 0b10 {
			t.Errorf("%s is not a UUID of version 8: %v", id(at), err)
		}
		for _, later := range []time.Duration{0, -time.Minute, 12 * time.Hour, 24 * time.Hour} {
			if !slices.Contains(conversation.KeyedIDs(id(at.Add(later)), at.Add(later)), id(at)) {
				t.Errorf("a retry %v after %s does not find the first id", later, clock)
			}
		}
		for _, other := range []string{
			conversation.KeyedID("d", alice, "k", at), conversation.KeyedID("c", bob, "k", at), conversation.KeyedID("c", alice, "l", at),
		} {
			if slices.Contains(conversation.KeyedIDs(other, at), id(at)) {
				t.Error("another conversation, caller or key has the same id")
			}
		}
	}
	if fresh := "0198c5a0-0000-7000-8000-000000000000"; !slices.Equal(conversation.KeyedIDs(fresh, time.Time{}), []string{fresh}) {
		t.Error("an id that is not derived from a key has other ids")
	}
}

// The log no longer shows a message that has expired, so its key needs a record.
func TestAShortRetentionRecordsTheKey(t *testing.T) {
	for retention, want := range map[time.Duration]bool{time.Hour: true, conversation.IdempotencyWindow: false, 0: false} {
		env := conversation.Env{Now: time.Now(), Policy: conversation.Policy{MaxMembers: 2, Retention: retention}}
		r := &conversation.Request{
			ID: conversation.KeyedID("c", alice, "k", env.Now), Convo: "c", Caller: alice, Key: "k", Command: conversation.Send{Ciphertext: []byte{1}},
		}
		change, _, err := conversation.Decide(env, stateOf(0, 0, alice), r)
		if err != nil || (change.Record != nil) != want || want && !slices.Equal(change.Record.Digest, r.BodyDigest()) {
			t.Errorf("with a retention of %v: got the record %+v, %v", retention, change.Record, err)
		}
	}
}
