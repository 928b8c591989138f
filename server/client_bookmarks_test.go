package server_test

import (
	"bytes"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/harness"
)

func TestBookmarks(t *testing.T) {
	const convo, successor, suite = "b00c", "b00d", "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
	ctx, api := t.Context(), harness.Client(t, nil, harness.Start(t, harness.SQLite(t)).URL)
	alice, bob := api.As("did:plc:alice"), api.As("did:plc:bob")
	want := func(err error, code conversation.Code) {
		t.Helper()
		if (err == nil) != (code == "") || catbird.NameOf(err) != code {
			t.Fatalf("got %v, want %q", err, code)
		}
	}
	for _, id := range []string{convo, successor} {
		_, err := alice.CreateConvo(ctx, catbird.CreateConvo{GroupID: id, CipherSuite: suite, InitialMembers: []string{"did:plc:bob"}})
		want(err, "")
	}
	want(alice.ReplaceConvo(ctx, convo, successor), "")
	want(bob.AcceptConvo(ctx, successor), "")
	expect := func(events *catbird.Events, kind string) {
		t.Helper()
		e, err := events.Next()
		for err == nil && (e.Kind == catbird.EventConvo || e.Kind == catbird.EventChanged) { // skip the events of the replacement
			e, err = events.Next()
		}
		if err != nil || e.Kind != kind || kind == catbird.EventBookmark && e.ConvoID != convo {
			t.Fatalf("got %+v, %v, want %s", e, err, kind)
		}
	}
	ready := func(events *catbird.Events, err error) *catbird.Events {
		want(err, "")
		t.Cleanup(events.Close)
		expect(events, catbird.EventReady)
		return events
	}
	watching, plain := ready(alice.OpenEvents(ctx, catbird.WithLinks, catbird.WithBookmarks)), ready(alice.OpenEvents(ctx))
	other := ready(bob.OpenEvents(ctx, catbird.WithBookmarks))

	largest := catbird.Bookmark{Bookmark: bytes.Repeat([]byte{255}, conversation.MaxBookmark), Roster: bytes.Repeat([]byte{254}, conversation.MaxRoster)}
	one := []byte{1}
	want(alice.PutBookmark(ctx, convo, catbird.Bookmark{Bookmark: make([]byte, conversation.MaxBookmark+1), Roster: one}), conversation.MessageTooLarge)
	want(alice.PutBookmark(ctx, convo, catbird.Bookmark{Bookmark: one, Roster: make([]byte, conversation.MaxRoster+1)}), conversation.MessageTooLarge)
	want(alice.PutBookmark(ctx, convo, catbird.Bookmark{Bookmark: one}), conversation.InvalidRequest)
	want(bob.PutBookmark(ctx, convo, largest), conversation.NotAccepted)
	want(alice.PutBookmark(ctx, convo, largest), "")
	got, err := alice.GetBookmark(ctx, convo)
	if want(err, ""); !bytes.Equal(got.Bookmark, largest.Bookmark) || !bytes.Equal(got.Roster, largest.Roster) {
		t.Fatal("the bookmark has changed")
	}
	_, err = bob.GetBookmark(ctx, convo)
	want(err, conversation.BookmarkNotFound)

	expect(watching, catbird.EventBookmark)
	_, err = alice.SendMessage(ctx, catbird.SendMessage{ConvoID: successor, Ciphertext: one})
	want(err, "")
	expect(plain, catbird.EventMessage) // no bookmark event may precede the message
	expect(other, catbird.EventMessage)
}
