package growth

import (
	"context"
	"errors"
	"time"

	catbird "catbird/clients/go"
	"catbird/persistence"
	"catbird/test/harness"
)

var pushSteps = []step{
	as(alice, "getPushKey", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.GetPushKey(ctx)) }),
	as(alice, "putPushSubscription", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error {
		return a.PutPushSubscription(ctx, must(harness.NewPushSubscription(ctx, a, "https://localhost:1/")))
	}),
	call("push: subscriptions", 0, func(ctx context.Context, w *world) error {
		return errorOf(w.store.PushTargets(ctx, []string{alice, bob}))
	}),
	call("push: count", 0, func(ctx context.Context, w *world) error {
		return w.store.CountPushes(ctx, []persistence.PushCount{{DID: alice, Device: "phone", Pushes: 1}})
	}),
	call("push: end", 0, func(ctx context.Context, w *world) error {
		return w.store.EndPushSubscription(ctx, alice, "phone", "https://localhost:1/")
	}),
	as(alice, "deletePushSubscription", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return a.DeletePushSubscription(ctx) }),
	as(alice, "testPush", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return errorOf(a.TestPush(ctx)) }),
	as(alice, "muteConvo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return a.MuteConvo(ctx, live) }),
	as(alice, "unmuteConvo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return a.UnmuteConvo(ctx, live) }),
	as(alice, "archiveConvo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return a.ArchiveConvo(ctx, live) }),
	as(alice, "unarchiveConvo", 0, func(ctx context.Context, _ *world, a *catbird.Caller) error { return a.UnarchiveConvo(ctx, live) }),
	call("push: invitees", members, func(ctx context.Context, w *world) error {
		since := time.Now().Add(-time.Minute)
		return errors.Join(errorOf(w.store.RecentInvitations(ctx, since, 100)),
			errorOf(w.store.Invitees(ctx, []persistence.Window{{Convo: live, Since: since, Until: time.Now()}})))
	}),
	call("push: settled", 0, func(ctx context.Context, w *world) error {
		return errorOf(w.store.Settled(ctx, []persistence.Recipient{{DID: alice, Convo: live}}))
	}),
	call("push: mentioned", 0, func(ctx context.Context, w *world) error {
		return errors.Join(w.store.Mute(ctx, live, alice, persistence.MutedExceptMentions),
			errorOf(w.store.Mentioned(ctx, []persistence.Mention{{DID: alice, Convo: live, Seq: 1}})),
			w.store.Mute(ctx, live, alice, persistence.Unmuted))
	}),
	call("push: entries", 0, func(ctx context.Context, w *world) error {
		return errorOf(w.store.Tails(ctx, []persistence.Shown{{Convo: idle, Seq: int64(w.log)}}))
	}),
	call("push: retractions", members, func(ctx context.Context, w *world) error {
		return errorOf(w.store.TakeRetractions(ctx, live, 0))
	}),
	call("push: badges", convos, func(ctx context.Context, w *world) error {
		return errorOf(w.store.Badges(ctx, []string{alice, "did:plc:member3"}))
	}),
}
