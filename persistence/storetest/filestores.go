package storetest

import (
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var fileStoreTests = []test{
	{name: "FileClaims", run: fileClaims},
	{name: "StrayFilesAreHeld", run: strayFilesAreHeld},
	{name: "UnattachedUploadsAreHeld", ownStore: true, run: unattachedUploadsAreHeld},
	{name: "ExpiredUploadsAreHeld", ownStore: true, run: expiredUploadsAreHeld},
}

func fileClaims(t *testing.T, f *fixture) {
	store := conversation.NewUploadID()
	f.ok(f.Store.SaveFileClaim(f.ctx, store+"-other", "term", 9), "claim another store")
	for _, counter := range []int64{1, 3, 2} {
		f.ok(f.Store.SaveFileClaim(f.ctx, store, "term", counter), "save a claim")
	}
	f.ok(f.Store.SaveSweep(f.ctx, store, "term", 20, 1), "save a sweep")
	claims, err := f.Store.FileClaims(f.ctx, store)
	f.ok(err, "read the claims")
	if want := []persistence.FileClaim{{Term: "term", Counter: 3, Files: 20, Strays: 1}}; !slices.Equal(claims, want) {
		t.Errorf("claims = %v, want %v", claims, want)
	}
	first, err := f.Store.Locate(f.ctx)
	f.ok(err, "locate the database")
	if second, err := f.Store.Locate(f.ctx); err != nil || first != second || first.Instance == "" || first.Address == "" {
		t.Errorf("locations %v and %v, error %v", first, second, err)
	}
}

func strayFilesAreHeld(t *testing.T, f *fixture) {
	term := conversation.NewUploadID()
	for i, step := range []struct {
		term     string
		hold     time.Duration
		ids, due []string
	}{
		{term, 0, []string{"a", "b"}, nil},
		{term, time.Hour, []string{"a", "b"}, nil},
		{term + "-next", 0, []string{"a"}, nil},
		{term, 0, []string{"a", "c"}, []string{"a"}},
		{term, 0, []string{"b"}, nil}, // it has left the list in between
		{term, 0, nil, nil},
		{term, 0, []string{"b"}, nil},
	} {
		if due, err := f.Store.HoldStrayFiles(f.ctx, step.term, step.ids, step.hold); err != nil || !slices.Equal(due, step.due) {
			t.Errorf("step %d: due = %v, %v, want %v", i, due, err, step.due)
		}
	}
}

func unattachedUploadsAreHeld(t *testing.T, f *fixture) {
	const account = "did:plc:holder"
	expired := newFile("", account)
	expired.Life = -time.Second
	deleted := f.createUpload(newFile("", account))
	f.ok(f.Store.DeleteUpload(f.ctx, "", account, deleted), "delete an upload")
	f.createUpload(expired)
	f.ok(f.Store.HoldUnattachedUploads(f.ctx, time.Hour), "hold the uploads")
	if due, err := f.Store.TakeExpiredUploads(f.ctx, time.Hour, 10); err != nil || len(due) != 1 || due[0].ID != deleted {
		t.Errorf("due = %v, %v, want only the deleted upload", due, err)
	}
}

func expiredUploadsAreHeld(_ *testing.T, f *fixture) {
	const account = "did:plc:holder"
	take := func() []persistence.ExpiredUpload {
		taken, err := f.Store.TakeExpiredUploads(f.ctx, 0, 10)
		f.ok(err, "take expired uploads")
		return taken
	}
	live, id := f.createUpload(newFile("", account)), f.createUpload(newFile("", account))
	f.ok(f.Store.DeleteUpload(f.ctx, "", account, id), "delete an upload")
	first := take()[0]
	f.recent(first.CreatedAt.UTC(), "time of the upload")
	for range 2 {
		f.ok(f.Store.HoldUploads(f.ctx, []string{id, live}, 0), "hold the uploads")
	}
	again := take()
	equal(f, !first.Held && len(again) == 1 && again[0].ID == id && again[0].Held, true, "the upload returns as held")
	records, err := f.Store.AccountRecords(f.ctx, account, persistence.RecordFile, "", 10)
	f.ok(err, "export the files")
	equal(f, len(records) == 1 && records[0].ID == live, true, "the account has only the live upload")

	f.ok(f.Store.HoldUnattachedUploads(f.ctx, time.Hour), "hold it for longer")
	unknown, err := f.Store.UnknownUploads(f.ctx, []string{id})
	f.ok(err, "look for its record")
	equal(f, len(take())+len(unknown), 0, "uploads that are due or unknown")
}
