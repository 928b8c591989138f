package protected

import (
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/test/harness"
)

func errorOf[T any](_ T, err error) error { return err }

func testInvitee(t *testing.T, api *catbird.Client) {
	w, ctx := newInvited(t, api), t.Context()
	stale := w.commit(w.bob, mlstest.Change{})
	w.ok(w.commit(w.alice, mlstest.Change{}).send())
	members := func() []error {
		return []error{
			w.send(w.bob, w.message(private, conversation.ContentApplication)),
			w.bob.SendEphemeral(ctx, w.id, []byte("typing")),
			errorOf(w.bob.GetMessages(ctx, catbird.GetMessages{ConvoID: w.id})),
			errorOf(w.bob.GetCommits(ctx, w.id, 0, nil)),
			errorOf(w.bob.GetGroupInfo(ctx, w.id)),
			w.commit(w.bob, mlstest.Change{}).send(),
		}
	}
	for _, err := range append(members(), stale.send(), w.adding(w.bob, mlstest.Change{}, w.dave).send(), w.leave(w.bob, w.carol)) {
		w.fails(err, conversation.NotAccepted, "")
	}
	_, err := w.bob.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: w.id, ExpectedEpoch: new(int64(1))})
	if e := w.fails(err, conversation.EpochMismatch, ""); len(e.Commits) > 0 {
		t.Error("an invitee received missed commits")
	}

	w.ok(errorOf(w.bob.GetWelcome(ctx, w.id)))
	w.ok(errorOf(w.bob.ConfirmWelcome(ctx, catbird.ConfirmWelcome{ConvoID: w.id, Success: true})))
	w.ok(w.bob.UpdateRead(ctx, w.id, 1))
	list, err := w.bob.GetMembers(ctx, w.id)
	w.ok(err)
	for _, m := range list.Members {
		if m.Accepted != (m.DID == w.alice.DID()) {
			t.Errorf("%s: got accepted %v", m.DID, m.Accepted)
		}
	}
	w.ok(w.leave(w.carol, w.carol))
	w.accept(w.bob)
	for _, err := range members() {
		w.ok(err)
	}
}

func testInviteeCausesNoEvents(t *testing.T, api *catbird.Client) {
	w, ctx := newInvited(t, api), t.Context()
	events := harness.Subscribe(t, api, w.alice.DID())
	defer events.Close()
	// sendAndAwait returns the kinds of events up to the new message.
	sendAndAwait := func(seq int64) (kinds []string) {
		w.ok(w.send(w.alice, w.message(private, conversation.ContentApplication)))
		for {
			e, ok := events.Next()
			if !ok {
				t.Fatal("the subscription ended")
			}
			if e.Message != nil && e.Message.Seq == seq || e.LastSeq == seq {
				return kinds
			}
			kinds = append(kinds, e.Kind)
		}
	}
	sendAndAwait(2)
	w.ok(w.bob.UpdateRead(ctx, w.id, 2))
	w.ok(errorOf(w.bob.ConfirmWelcome(ctx, catbird.ConfirmWelcome{ConvoID: w.id, Success: true})))
	w.fails(w.bob.SendEphemeral(ctx, w.id, []byte("typing")), conversation.NotAccepted, "")
	if kinds := sendAndAwait(3); len(kinds) > 0 {
		t.Errorf("got the events %v", kinds)
	}
	// The exception: the members must stop encrypting to a removed device.
	w.ok(w.bob.RemoveDevice(ctx, "phone"))
	if e, _ := events.Next(); e.Kind != "convo" {
		t.Errorf("got the event %q after the removal of a device", e.Kind)
	}
}

func testWelcomeShowsConsent(t *testing.T, api *catbird.Client) {
	w := newInvited(t, api)
	want := func(u *user, accepted bool) {
		t.Helper()
		if got, err := u.GetWelcomeAfter(t.Context(), w.id, 0); err != nil || got.Accepted != accepted {
			t.Errorf("got accepted %v, %v; want %v", got.Accepted, err, accepted)
		}
	}
	want(w.bob, false)
	w.accept(w.bob)
	want(w.bob, true)
	w.ok(w.leave(w.alice, w.bob))
	w.ok(w.leave(w.alice, w.carol))
	want(w.bob, true)
	want(w.carol, false)
	if len(harness.ReadLog(t, api, w.id, w.bob.DID())) != 1 {
		t.Error("a former member cannot read its period")
	}
}

func testDirectPreview(t *testing.T, api *catbird.Client) {
	group, w, ctx := newInvited(t, api), newWorld(t, api), t.Context()
	w.fails(errorOf(group.bob.GetMessages(ctx, catbird.GetMessages{ConvoID: group.id, Preview: true})), conversation.NotAccepted, "")

	creation := w.creation(w.roles(w.alice), w.bob)
	creation.direct = true
	w.ok(creation.send())
	w.ok(w.send(w.alice, w.message(private, conversation.ContentApplication)))
	preview := catbird.GetMessages{ConvoID: w.id, Preview: true}
	page, err := w.bob.GetMessages(ctx, preview)
	if err != nil || len(page.Messages) != 2 {
		t.Fatalf("got %d entries, %v; want the commit and the message", len(page.Messages), err)
	}
	if view := w.view(w.bob); view.Accepted || view.UnreadCount != 1 {
		t.Errorf("got accepted %v and %d unread messages after a preview", view.Accepted, view.UnreadCount)
	}
	w.fails(errorOf(w.bob.GetMessages(ctx, catbird.GetMessages{ConvoID: w.id})), conversation.NotAccepted, "")
	w.fails(errorOf(w.carol.GetMessages(ctx, preview)), conversation.NotMember, "")
}
