package server

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

// fileFixture is a cleaner on a real database and directory. Its uploads are due again at once.
type fileFixture struct {
	persistence.Uploads
	t       *testing.T
	dir     *blob.Dir
	cleaner *fileCleaner
}

func (f *fileFixture) TakeExpiredUploads(ctx context.Context, _ time.Duration, limit int) ([]persistence.ExpiredUpload, error) {
	return f.Uploads.TakeExpiredUploads(ctx, 0, limit)
}

func (f *fileFixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func newFileFixture(t *testing.T) *fileFixture {
	t.Helper()
	f := &fileFixture{t: t}
	store, err := sqlite.Open(t.Context(), sqlite.Config{Dir: sqlitetest.Dir(t)})
	f.check(err)
	t.Cleanup(func() { f.check(store.Close()) })
	f.check(store.Prepare(t.Context()))
	f.dir, err = blob.OpenDir(t.TempDir())
	f.check(err)
	f.Uploads, f.cleaner = store, newFileCleaner(f, f.dir, newTestCleaner(t, &fakeCleanupStore{}))
	return f
}

// upload records an upload, stores its bytes and returns its key.
func (f *fileFixture) upload(life, writable time.Duration) string {
	f.t.Helper()
	id, err := f.CreateUpload(f.t.Context(), persistence.NewUpload{
		ID: conversation.NewUploadID(), Account: "did:plc:alice", Size: 1, SHA256: []byte{1}, Life: life, Writable: writable, Quota: 10, MaxCount: 10,
	})
	f.check(err)
	return f.put(persistence.UploadKey(id))
}

func (f *fileFixture) put(key string) string {
	f.t.Helper()
	put, err := f.dir.SignPut(f.t.Context(), blob.Object{Key: key, Size: 1, SHA256: sha256.Sum256([]byte("x"))}, time.Minute)
	f.check(err)
	f.dir.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(f.t.Context(), http.MethodPut, put.URL, strings.NewReader("x")))
	f.expect("after the PUT", map[string]bool{key: true})
	return key
}

func (f *fileFixture) expect(when string, exists map[string]bool) {
	f.t.Helper()
	for key, want := range exists {
		if _, err := f.dir.Stat(f.t.Context(), key); (err == nil) != want {
			f.t.Fatalf("%s: %s: got error %v, want exists = %v", when, key, err, want)
		}
	}
}

func (f *fileFixture) deleteExpired() error {
	_, err := f.cleaner.deleteExpired(f.t.Context(), func(_ context.Context, all []persistence.ExpiredUpload) ([]persistence.ExpiredUpload, error) {
		return all, nil
	})
	return err
}

type undeletableBlobs struct{ blob.Store }

func (undeletableBlobs) Delete(context.Context, string) error { return errors.New("access denied") }

func TestCleanupLeavesNoFileBehind(t *testing.T) {
	f := newFileFixture(t)
	live, abandoned, writable := f.upload(time.Hour, 0), f.upload(-time.Second, 0), f.upload(-time.Second, time.Hour)

	f.cleaner.blobs = undeletableBlobs{f.dir}
	if f.deleteExpired() == nil {
		t.Error("a failed deletion was not reported")
	}
	f.cleaner.blobs = f.dir
	f.check(f.deleteExpired())
	f.expect("after a failure and a retry", map[string]bool{live: true, abandoned: false, writable: false})

	f.put(writable)
	f.put(abandoned)
	f.check(f.deleteExpired())
	f.expect("after late PUTs", map[string]bool{writable: false, abandoned: true}) // only the first still has a record
}
