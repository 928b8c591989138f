package storetest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var uploadTests = []test{
	{name: "RepeatedUpload", run: repeatedUpload},
	{name: "UploadsArePendingUntilConfirmed", run: uploadsArePendingUntilConfirmed},
	{name: "QuotaIsExact", run: quotaIsExact},
	{name: "TotalIsExact", ownStore: true, run: totalIsExact},
	{name: "UploadsAreBounded", run: uploadsAreBounded},
	{name: "UnattachedUploadsArePrivate", run: unattachedUploadsArePrivate},
	{name: "CleanupOfUploads", ownStore: true, run: cleanupOfUploads},
}

// newFile describes an upload that uses a tenth of the quota.
func newFile(convo, account string) persistence.NewUpload {
	return persistence.NewUpload{
		ID: conversation.NewUploadID(), Account: account, Convo: convo, Size: 10, SHA256: []byte("hash"),
		Life: time.Hour, Quota: 100, MaxCount: 100,
	}
}

func (f *fixture) createUpload(u persistence.NewUpload) string {
	f.t.Helper()
	id, err := f.Store.CreateUpload(f.ctx, u)
	f.ok(err, "create an upload")
	return id
}

func (f *fixture) refusesUpload(u persistence.NewUpload, code conversation.Code, what string) {
	f.t.Helper()
	_, err := f.Store.CreateUpload(f.ctx, u)
	f.failsWith(err, code, what)
}

func (f *fixture) canDownload(convo, caller, id string) bool {
	f.t.Helper()
	u, err := f.Store.FindUpload(f.ctx, convo, caller, id)
	if err != nil {
		f.failsWith(err, conversation.UploadNotFound, "find an upload")
	}
	return err == nil && u.ID == id
}

func repeatedUpload(_ *testing.T, f *fixture) {
	u := newFile("", f.did("alice"))
	u.Key, u.Quota = "k", u.Size
	first := f.createUpload(u)
	u.ID = conversation.NewUploadID()
	equal(f, f.createUpload(u), first, "id of a retry with a full quota")
	other := u
	other.SHA256 = []byte("other")
	f.refusesUpload(other, conversation.IdempotencyConflict, "the same key for another file")
	f.ok(f.Store.DeleteUpload(f.ctx, "", u.Account, first), "delete")
	equal(f, f.createUpload(u), u.ID, "id after a deletion")
}

func uploadsArePendingUntilConfirmed(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	old := newFile("", alice)
	old.Life = -time.Hour
	pending, deleted := f.createUpload(newFile("", alice)), f.createUpload(newFile("", alice))
	f.createUpload(newFile("", alice))
	f.ok(f.Store.DeleteUpload(f.ctx, "", alice, deleted), "delete")
	ids := []string{pending, deleted, f.createUpload(old), f.arrived("", alice), f.createUpload(newFile("", f.did("bob"))), "unknown"}
	got, err := f.Store.PendingUploads(f.ctx, alice, ids)
	f.ok(err, "read pending uploads")
	equal(f, fmt.Sprint(got), fmt.Sprint([]persistence.Upload{{ID: pending, Size: 10}}), "pending uploads")
}

func totalIsExact(_ *testing.T, f *fixture) {
	wantBytes := func(want int64, what string) {
		got, err := f.Store.UploadBytes(f.ctx)
		f.ok(err, "read the total")
		equal(f, got, want, what)
	}
	wantBytes(0, "total of an empty store")
	uploads, errs := make([]persistence.NewUpload, 16), make([]error, 16)
	var wg sync.WaitGroup
	for i := range uploads {
		uploads[i] = newFile("", f.did(fmt.Sprint("account", i)))
		uploads[i].Key, uploads[i].Total = "k", 55
		wg.Go(func() { _, errs[i] = f.Store.CreateUpload(f.ctx, uploads[i]) })
	}
	wg.Wait()
	wantBytes(50, "total after concurrent uploads")
	stored, refused := uploads[slices.Index(errs, nil)], uploads[slices.IndexFunc(errs, func(err error) bool { return err != nil })]
	f.refusesUpload(refused, conversation.QuotaExceeded, "an upload beyond the total")
	equal(f, f.createUpload(stored), stored.ID, "id of a retry at the total")
	f.ok(f.Store.DeleteUpload(f.ctx, "", stored.Account, stored.ID), "delete")
	refused.Life = -time.Second
	f.createUpload(refused)
	wantBytes(50, "total after a deletion and an upload")
	_, err := f.Store.TakeExpiredUploads(f.ctx, time.Hour, 10)
	f.ok(err, "take expired uploads")
	f.ok(f.Store.ForgetUploads(f.ctx, []string{stored.ID, refused.ID}), "forget uploads")
	wantBytes(40, "total after the cleanup")
}

func quotaIsExact(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	errs := make([]error, 16)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { _, errs[i] = f.Store.CreateUpload(f.ctx, newFile("", alice)) })
	}
	wg.Wait()
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	equal(f, len(errs), 6, "refusals")
	for _, err := range errs {
		f.failsWith(err, conversation.QuotaExceeded, "beyond the quota")
	}

	abandoned := newFile("", f.did("bob"))
	abandoned.Size, abandoned.Life = abandoned.Quota, -time.Second
	equal(f, f.canDownload("", abandoned.Account, f.createUpload(abandoned)), false, "download of an expired upload")
	f.createUpload(newFile("", abandoned.Account))
}

// Deleting frees the quota, but does not let an account create uploads without end.
func uploadsAreBounded(_ *testing.T, f *fixture) {
	for i, limits := range []struct{ size, count int64 }{{1, 2}, {1 << 30, 100}} {
		u := newFile("", f.did(fmt.Sprint("alice", i)))
		u.Size, u.Quota, u.MaxCount = limits.size, limits.size, limits.count
		for range 2 {
			f.ok(f.Store.DeleteUpload(f.ctx, "", u.Account, f.createUpload(u)), "delete")
			u.ID = conversation.NewUploadID()
		}
		f.refusesUpload(u, conversation.QuotaExceeded, "the third upload")
	}
}

func unattachedUploadsArePrivate(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	shared := f.convo(alice, bob)
	for convo, other := range map[string]string{"": shared, shared: ""} {
		id := f.createUpload(newFile(convo, alice))
		f.ok(f.Store.DeleteUpload(f.ctx, convo, bob, id), "delete as another account")
		equal(f, f.canDownload(convo, alice+"#phone", id), true, "download by the uploader")
		equal(f, f.canDownload(convo, bob, id), false, "download by another account")
		equal(f, f.canDownload(other, alice, id), false, "download from another conversation")
		f.ok(f.Store.DeleteUpload(f.ctx, convo, alice, id), "delete")
		equal(f, f.canDownload(convo, alice, id), false, "download after the deletion")
	}
}

// takeExpired returns whether each expired upload is final.
func (f *fixture) takeExpired(retry time.Duration) map[string]bool {
	f.t.Helper()
	taken, err := f.Store.TakeExpiredUploads(f.ctx, retry, 100)
	f.ok(err, "take expired uploads")
	final := map[string]bool{}
	for _, u := range taken {
		final[u.ID] = u.Final
	}
	return final
}

func cleanupOfUploads(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	live, abandoned, writable := newFile("", alice), newFile("", alice), newFile("", alice)
	abandoned.Life, writable.Key = -time.Second, "k"
	for _, u := range []persistence.NewUpload{live, abandoned, writable} {
		f.createUpload(u)
	}
	writable.Writable = time.Hour
	f.createUpload(writable) // a new URL
	f.ok(f.Store.DeleteUpload(f.ctx, "", alice, writable.ID), "delete")

	want := fmt.Sprint(map[string]bool{abandoned.ID: true, writable.ID: false})
	equal(f, fmt.Sprint(f.takeExpired(0)), want, "expired uploads")
	equal(f, fmt.Sprint(f.takeExpired(time.Hour)), want, "expired uploads after a node has failed")
	equal(f, len(f.takeExpired(0)), 0, "uploads that another node has taken")
	equal(f, f.canDownload("", alice, abandoned.ID), false, "download of a taken upload")

	f.ok(f.Store.ForgetUploads(f.ctx, []string{live.ID, abandoned.ID}), "forget")
	unknown, err := f.Store.UnknownUploads(f.ctx, []string{live.ID, abandoned.ID, writable.ID})
	f.ok(err, "find unknown uploads")
	equal(f, fmt.Sprint(unknown), fmt.Sprint([]string{abandoned.ID}), "uploads without a record")
}
