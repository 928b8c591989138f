package webpush

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/events/push"
	"catbird/persistence"
)

func (w *world) Tails(_ context.Context, messages []persistence.Shown) ([]persistence.Tail, error) {
	w.tailReads++
	return slices.Repeat([]persistence.Tail{{Entries: w.entries}}, len(messages)), nil
}

func commitOf(seq int64, size int) persistence.Message {
	m := messageOf(seq, size)
	m.Kind = conversation.KindCommit
	return m
}

// messageOf returns a message of size bytes. With size 0 it has no ciphertext, like an oversized entry of a tail.
func messageOf(seq int64, size int) persistence.Message {
	m := persistence.Message{Seq: seq, Sender: "did:plc:abcdefghijklmnopqrstuvwx", Kind: conversation.KindApp, CreatedAt: time.Now()}
	if size > 0 {
		m.Ciphertext = make([]byte, size)
	}
	return m
}

// carried returns the seqs of the entries in a push of message 10, which must fit into size bytes.
func carried(t *testing.T, size int, member persistence.Waiting, entries ...persistence.Message) (seqs []int64) {
	t.Helper()
	member.Convo = string(bytes.Repeat([]byte("c"), 32))
	target := &persistence.PushTarget{MaxSize: size, URL: "https://chat.example.org/#/chat/{convoId}"}
	m := &message{DID: "bob", ConvoID: member.Convo, Seq: 10, target: target}
	s := &Sender{cfg: Config{Store: &world{entries: entries}}}
	s.addContents(t.Context(), []*message{m}, push.Totals{"bob": {Convos: []persistence.Waiting{member}}}, time.Now())
	text, err := m.payload(size - overhead)
	var p struct {
		Notification struct {
			Data struct{ Log struct{ Entries []entryView } }
		}
	}
	if err != nil || json.Unmarshal(text, &p) != nil || size > 0 && len(text)+overhead > size {
		t.Fatalf("got %d bytes and the error %v", len(text), err)
	}
	for _, e := range p.Notification.Data.Log.Entries {
		seqs = append(seqs, e.Seq)
	}
	return seqs
}

func TestAPushCarriesWhatFits(t *testing.T) {
	const text, update = 523, 900
	type entries = []persistence.Message
	usual := entries{commitOf(3, update), commitOf(8, update), messageOf(10, text)}
	edits := entries{messageOf(10, 1)}
	for seq := range int64(persistence.TailFrom - 1) {
		edits = append(edits, messageOf(11+seq, 1))
	}
	for name, c := range map[string]struct {
		size    int
		member  persistence.Waiting
		entries entries
		want    string
	}{
		"the newest commits":        {size: 4096, entries: append(entries{commitOf(1, update)}, usual...), want: "[3 8 10]"},
		"a small push":              {size: 2048, entries: usual, want: "[10]"},
		"the smallest push":         {size: 1024, entries: usual, want: "[]"},
		"a subscription of 0.6":     {entries: usual, want: "[]"},
		"a new member":              {size: 4096, member: persistence.Waiting{JoinedSeq: 4}, entries: usual, want: "[8 10]"},
		"a member who has returned": {size: 4096, member: persistence.Waiting{JoinedSeq: 11}, entries: usual, want: "[]"},
		"an invitee":                {size: 4096, member: persistence.Waiting{Invited: true}, entries: usual, want: "[]"},
		"a replaced conversation":   {size: 4096, member: persistence.Waiting{Replaced: true}, entries: usual, want: "[]"},
		"a deleted message":         {size: 4096, want: "[]"},
		"a large commit":            {size: 4096, entries: entries{commitOf(3, 1), commitOf(5, 0), commitOf(8, 1), messageOf(10, 1)}, want: "[8 10]"},
		"a large message":           {size: 4096, entries: entries{commitOf(8, 1), messageOf(10, 0)}, want: "[]"},
		"an edit":                   {size: 4096, entries: entries{messageOf(10, 1), commitOf(11, 1), messageOf(12, 1), commitOf(13, 0)}, want: "[10 11 12]"},
		"an edit that does not fit": {size: 4096, entries: entries{messageOf(10, text), messageOf(12, 2500)}, want: "[]"},
		"more edits than were read": {size: 4096, entries: edits, want: "[]"},
	} {
		if got := fmt.Sprint(carried(t, c.size, c.member, c.entries...)); got != c.want {
			t.Errorf("%s: got the entries %s, want %s", name, got, c.want)
		}
	}
	for size := 1024; size <= 4096; size++ { // carried checks the limit
		carried(t, size, persistence.Waiting{OnlyMentions: true}, usual...)
	}
}

func TestOnlyASubscriptionThatAsksGetsMore(t *testing.T) {
	const firefox = "https://updates.push.services.mozilla.com/secret"
	for _, c := range []struct {
		endpoint string
		maxSize  int
		want     string
	}{{endpoint, 0, "[1024 1024]"}, {endpoint, 4096, "[4096 4096 4096]"}, {firefox, 4096, "[2744 2744 2744]"}} {
		simulate(t, always(http.StatusCreated), func(t *testing.T, w *world) {
			w.maxSize, w.entries = c.maxSize, []persistence.Message{messageOf(1, 100)}
			err := w.Send(t.Context(), "", []push.Notification{
				{DID: c.endpoint, ConvoID: "a", Seq: 1}, {DID: c.endpoint, ConvoID: "b", Seq: 1}, {DID: c.endpoint, ConvoID: "a", Deletion: true},
			})
			var sizes []int64
			for _, r := range w.after(time.Second) {
				sizes = append(sizes, r.ContentLength)
			}
			if err != nil || fmt.Sprint(sizes) != c.want || w.tailReads != min(c.maxSize, 1) {
				t.Errorf("maxSize %d: got pushes of %v bytes from %d reads, and the error %v", c.maxSize, sizes, w.tailReads, err)
			}
		})
	}
}

func TestOnlyAppleGetsTheRepetitionOfADeletion(t *testing.T) {
	simulate(t, always(http.StatusCreated), func(t *testing.T, w *world) {
		w.maxSize = 4096
		for repeated, want := range map[bool]string{false: endpoint, true: "https://web.push.apple.com/secret"} {
			err := w.Send(t.Context(), "", []push.Notification{
				{DID: endpoint, ConvoID: "a", Deletion: true, Repeated: repeated},
				{DID: "https://web.push.apple.com/secret", ConvoID: "a", Deletion: true, Repeated: repeated},
			})
			if got := w.after(time.Second); err != nil || len(got) != 1 || got[0].URL.String() != want {
				t.Errorf("repeated %t: got %d requests and the error %v, want one to %s", repeated, len(got), err, want)
			}
		}
	})
}

func TestARetryCarriesNoEntries(t *testing.T) {
	var w *world
	var hadEntries []bool
	simulate(t, func(*http.Request) (int, string) {
		w.Sender.mu.Lock()
		defer w.Sender.mu.Unlock()
		hadEntries = append(hadEntries, w.queues[address{did: endpoint, endpoint: endpoint}].current.tail != nil)
		return http.StatusServiceUnavailable, ""
	}, func(t *testing.T, started *world) {
		w = started
		w.maxSize, w.entries = 4096, []persistence.Message{messageOf(1, 100)}
		w.notify(endpoint, "a")
		if w.after(2 * firstPause); fmt.Sprint(hadEntries) != "[true false]" {
			t.Errorf("the attempts had entries: %v", hadEntries)
		}
	})
}

func TestOnlyGoogleNeedsSessions(t *testing.T) {
	const chrome = "https://fcm.googleapis.com/secret"
	for _, c := range []struct {
		endpoint                 string
		maxSize, unanswered      int
		newSession, withoutTopic bool
	}{
		{chrome, 4096, askAfter - 1, false, true},
		{chrome, 4096, askAfter, true, true},
		{chrome, 4096, maxUnansweredAsked, true, false},
		{chrome, 0, askAfter, false, false},
		{endpoint, 4096, askAfter, false, false},
	} {
		target := &persistence.PushTarget{Endpoint: c.endpoint, MaxSize: c.maxSize, Unanswered: c.unanswered}
		m := &message{Unread: fewUnread + 1, target: target}
		(&Sender{cfg: Config{Store: &world{unanswered: map[string]int{}}}}).dropTopics(t.Context(), []*message{m})
		if m.contents.NewSession != c.newSession || m.withoutTopic != c.withoutTopic {
			t.Errorf("%+v: got newSession %t and withoutTopic %t", c, m.contents.NewSession, m.withoutTopic)
		}
	}
}
