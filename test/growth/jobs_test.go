package growth

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/router/moderation"
	"catbird/server/decisions"
	"catbird/server/erasure"
)

const week = 7 * 24 * time.Hour

// sendDirectly stores a message in a conversation without an owner, as if that had happened a while ago.
func (w *world) sendDirectly(ctx context.Context, convo string, ago time.Duration, expiresIn int64) error {
	m := w.message(convo)
	r := &conversation.Request{
		ID: conversation.NewUploadID(), Convo: convo, Caller: alice,
		Command: conversation.Send{Epoch: m.Epoch, Ciphertext: m.Ciphertext, ExpiresIn: expiresIn},
	}
	return errorOf(w.store.ExecuteDirect(ctx, r, conversation.Env{Now: time.Now().Add(-ago), Policy: conversation.Policy{Retention: week}}))
}

// claim returns a step that starts a session, and measures f.
func claim(name string, grows dimension, f func(ctx context.Context, w *world, session string) error) step {
	return step{name, grows, func(w *world) {
		session := conversation.NewUploadID()
		check(w.T, w.store.StartSession(w.Context(), persistence.Session{ID: session, Node: "other", TTL: time.Hour}))
		w.measure(func(ctx context.Context) error { return f(ctx, w, session) })
		check(w.T, w.store.EndSession(w.Context(), session))
	}}
}

func (w *world) cleanUp(ctx context.Context, sweepInterval time.Duration) error {
	r := persistence.Retention{Commits: week, Requests: week, Welcomes: week, PendingWelcomes: week, Sessions: week, SweepInterval: sweepInterval}
	return errorOf(w.store.DeleteExpired(ctx, r, 500))
}

// again returns a step that measures the second run of a job, which finds that nothing has changed.
func again(name string, start func(*world) func(context.Context) error) step {
	return step{name, 0, func(w *world) {
		run := start(w)
		check(w.T, run(w.Context()))
		w.measure(run)
	}}
}

func compareRecord(w *world) func(context.Context) error {
	keeper := decisions.New(decisions.Config{Store: w.store, Changed: func() {}, Logger: slog.New(slog.DiscardHandler)})
	return func(ctx context.Context) error { return errorOf(keeper.Compare(ctx)) }
}

// jobSteps do what the jobs of a node do in one round. Their names are those in package server.
var jobSteps = []step{
	call("join", 0, func(ctx context.Context, w *world) error { return w.store.Prepare(ctx) }),
	call("read_versions", 0, func(ctx context.Context, w *world) error { return errorOf(w.store.Versions(ctx)) }),
	call("find_message_records", 0, func(ctx context.Context, w *world) error { return errorOf(w.store.HasMessageRecords(ctx)) }),
	call("apply_share", 0, func(ctx context.Context, w *world) error { return errorOf(w.store.Share(ctx, "test")) }),
	call("judge_rollout", 0, func(ctx context.Context, w *world) error {
		share, err := w.store.Share(ctx, "test")
		return errors.Join(err, errorOf(w.store.SwapShare(ctx, share, share)), errorOf(w.store.TakeTurn(ctx, "judge_rollout", 0)))
	}),
	call("find_duplicate_epochs", data|convos, func(ctx context.Context, w *world) error {
		_, _, err := w.store.DuplicateEpochs(ctx, persistence.DuplicatesQuery{NewSince: time.Now(), ActiveSince: time.Now(), Limit: 10})
		return err
	}),
	claim("session", 0, func(ctx context.Context, w *world, session string) error {
		return errors.Join(w.store.RenewSession(ctx, session), errorOf(w.store.LiveSessions(ctx)), errorOf(w.store.ReleaseRequests(ctx, session)))
	}),
	claim("actor: load and fold", members, func(ctx context.Context, w *world, session string) error {
		return errors.Join(errorOf(w.store.Peek(ctx, []string{idle})), errorOf(w.store.Claim(ctx, session, []string{idle})), errorOf(w.store.LoadGroup(ctx, idle)),
			errorOf(w.store.LoadConsent(ctx, idle)), w.store.UpdateUnread(ctx, []string{idle, live}))
	}),
	claim("POST /drain: what it does for one conversation", members, func(ctx context.Context, w *world, session string) error {
		claims, err := w.store.Claim(ctx, session, []string{idle})
		if err != nil {
			return err
		}
		return w.store.Release(ctx, session, []persistence.Claim{{Convo: idle, Fence: claims[0].Fence}})
	}),
	call("sendMessage: on the direct path", members, func(ctx context.Context, w *world) error { return w.sendDirectly(ctx, idle, 0, 0) }),
	call("events: compare subscriptions", convos, func(ctx context.Context, w *world) error {
		return errors.Join(errorOf(w.store.Memberships(ctx, []string{alice}, nil)), errorOf(w.store.Memberships(ctx, []string{alice}, []string{live})))
	}),

	{"push: with a disappeared message", members, func(w *world) {
		check(w.T, w.sendDirectly(w.Context(), idle, time.Minute, 1))
		w.measure(func(ctx context.Context) error {
			ids, seqs := []string{idle}, []int64{int64(w.log)}
			return errors.Join(errorOf(w.store.Unread(ctx, ids, seqs)), errorOf(w.store.LatestMessages(ctx, ids, seqs)))
		})
	}},
	call("getConvos: with a disappeared message", 0, func(ctx context.Context, w *world) error {
		return errorOf(w.api.As("did:plc:member3").GetConvosWithoutMembers(ctx, 10, ""))
	}),
	call("push: marks", 0, func(ctx context.Context, w *world) error {
		return errors.Join(w.store.SavePushMark(ctx, persistence.PushMark{Session: "none", Since: time.Now()}, time.Hour), errorOf(w.store.TakePushMarks(ctx, time.Hour)))
	}),
	call("push: recovery", data|convos, func(ctx context.Context, w *world) (err error) {
		for after, more := "", true; more && err == nil; more = after != "" {
			_, after, err = w.store.RecentMessages(ctx, time.Now().Add(-time.Minute), after, 200)
		}
		return err
	}),

	call("delete_expired_rows: sweep", data|members|convos, func(ctx context.Context, w *world) error { return w.cleanUp(ctx, 0) }),
	{"delete_expired_rows", members, func(w *world) {
		check(w.T, w.sendDirectly(w.Context(), idle, time.Minute, 1))
		check(w.T, w.sendDirectly(w.Context(), idle, 2*week, 0))
		w.measure(func(ctx context.Context) error { return w.cleanUp(ctx, time.Hour) })
	}},
	{"delete_expired_rows: with an absent device", convos, func(w *world) {
		w.age(bob)
		w.measure(func(ctx context.Context) error { return w.cleanUp(ctx, time.Hour) })
	}},
	{"createSession: of a device that returns", convos, func(w *world) {
		present := func() int { return len(must(w.store.PresentDevices(w.Context(), []string{bob}))) }
		before := present()
		w.measure(func(ctx context.Context) error { return errorOf(w.client("phone").As(bob).GetEpoch(ctx, live)) })
		if present() != before+1 {
			w.Fatal("the device has not returned")
		}
	}},
	call("evict_old_data", 0, func(ctx context.Context, w *world) error {
		db, embedded := w.store.(*sqlite.Store)
		if !embedded { // PostgreSQL evicts nothing
			return errorOf(w.store.UploadBytes(ctx))
		}
		_, _, err := db.StoredBytes(ctx)
		return errors.Join(err, errorOf(db.UploadBytes(ctx)), errorOf(db.Room(ctx)), errorOf(db.DailyBackupBytes(ctx)), errorOf(db.EvictMessages(ctx, "", 1)))
	}),
	call("erase_accounts: one window of a log", members, func(ctx context.Context, w *world) error {
		from := int64(100 + 20*w.round)
		return errors.Join(w.store.EraseMessages(ctx, persistence.SentRange{Convo: live, Sender: bob, From: from, To: from + 20}),
			w.store.ForgetMember(ctx, live, w.did(newcomer)))
	}),
	call("delete_abandoned_conversations", 0, func(ctx context.Context, w *world) error {
		return erasure.New(erasure.Config{Store: w.store, Retention: week, Released: func(context.Context, string) {}}).Sweep(ctx)
	}),
	call("delete_abandoned_conversations: one batch of a log", 0, func(ctx context.Context, w *world) error {
		more, err := w.store.PurgeConvo(ctx, persistence.Purge{Convo: abandoned, Limit: 40})
		if !more {
			return errors.Join(errors.New("nothing is left to purge"), err)
		}
		return err
	}),

	again("read_bans", func(w *world) func(context.Context) error {
		return moderation.NewGate(w.store, moderation.Policy{}, func() {}).Refresh
	}),
	again("keep_record", compareRecord),
	again("keep_record_in_bucket", compareRecord),
	call("update_quotas", 0, func(ctx context.Context, w *world) error {
		quotas := moderation.NewQuotas(w.store, 0, 1<<30)
		quotas.Wrote(alice, 2<<20)
		return quotas.Update(ctx)
	}),
	call("update_quotas: count an account", data|convos, func(ctx context.Context, w *world) error { return errorOf(w.store.CountUsage(ctx, alice)) }),
	call("delete_old_reports", 0, func(ctx context.Context, w *world) error { return moderation.DeleteOldReports(ctx, w.store) }),
	call("deliver_reports", 0, func(ctx context.Context, w *world) error {
		return moderation.Courier{Store: w.store, Retry: time.Hour, Post: func(context.Context, string, any) error { return nil }}.Deliver(ctx)
	}),

	call("measure_storage", 0, func(ctx context.Context, w *world) error { return errorOf(w.store.UploadBytes(ctx)) }),
	call("check_files", 0, func(ctx context.Context, w *world) error {
		return errors.Join(errorOf(w.store.Locate(ctx)), errorOf(w.store.FileClaims(ctx, "store")))
	}),
	call("delete_expired_files", 0, func(ctx context.Context, w *world) error {
		return errors.Join(errorOf(w.store.TakeExpiredUploads(ctx, time.Hour, 100)), w.store.ForgetUploads(ctx, []string{w.id(0)}))
	}),
	call("sweep_files", data, func(ctx context.Context, w *world) error {
		ids := make([]string, w.others) // the bucket has a file for each upload
		for i := range ids {
			ids[i] = otherID(uint32(i + 1))
		}
		return errorOf(w.store.UnknownUploads(ctx, ids))
	}),
	call("sample_files", 0, func(ctx context.Context, w *world) error {
		_, _, err := filecopy.Sample(ctx, w.store, nil, 10)
		return err
	}),
}
