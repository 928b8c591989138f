package blob_test

import (
	"bytes"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"catbird/persistence/blob"
)

func countFiles(t *testing.T, path string) (n int) {
	t.Helper()
	err := filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			n++
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestDirVerifiesTheHash(t *testing.T) {
	path := t.TempDir()
	s := newDir(t, path)
	s.expect(t, http.MethodPut, s.signPut(t, "a", []byte("right"), time.Minute), []byte("wrong"), http.StatusBadRequest)
	if n := countFiles(t, path); n != 0 {
		t.Errorf("%d files are left", n)
	}
}

// beginUpload sends the first byte of an upload. The returned function sends the rest, and returns the status.
func beginUpload(t *testing.T, s subject, put blob.Request, data []byte) func() int {
	t.Helper()
	body, input := io.Pipe()
	w, done := httptest.NewRecorder(), make(chan struct{})
	go func() {
		defer close(done)
		s.Store.(*blob.Dir).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPut, put.URL, body))
		_ = body.Close()
	}()
	_, _ = input.Write(data[:1]) // returns once the handler reads
	return func() int {
		_, _ = input.Write(data[1:])
		_ = input.Close()
		<-done
		return w.Code
	}
}

func TestDirKeepsOneAttemptForEachKey(t *testing.T) {
	path, data := t.TempDir(), []byte("content")
	s := newDir(t, path)
	put := s.signPut(t, "a", data, time.Minute)
	first, second := beginUpload(t, s, put, data), beginUpload(t, s, put, data)
	if n := countFiles(t, path); n != 1 {
		t.Errorf("two attempts use %d files", n)
	}
	s.expectMissing(t, "a")
	if a, b := first(), second(); a != http.StatusConflict || b != http.StatusOK {
		t.Errorf("statuses %d and %d", a, b)
	}
	s.expectContent(t, "a", data)

	deleted := beginUpload(t, s, s.signPut(t, "b", data, time.Minute), data)
	if err := s.Delete(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	if status := deleted(); status != http.StatusConflict || countFiles(t, path) != 1 {
		t.Errorf("a deleted upload has status %d, and leaves %d files", status, countFiles(t, path))
	}
}

func TestDirKeepsObjectsAndRemovesWhatACrashLeft(t *testing.T) {
	path := t.TempDir()
	newDir(t, path).store(t, "a/b", []byte("kept"))
	partial, old := filepath.Join(path, "incoming", "1"), time.Now().Add(-time.Hour)
	if os.WriteFile(partial, []byte("part"), 0o600) != nil || os.Chtimes(partial, old, old) != nil {
		t.Fatal("cannot write the partial file")
	}
	newDir(t, path).expectContent(t, "a/b", []byte("kept"))
	if n := countFiles(t, path); n != 1 {
		t.Errorf("%d files, want 1", n)
	}
}

func TestDirOutlastsTheTimeoutsOfItsServer(t *testing.T) {
	s, data := newDir(t, t.TempDir()), randomBytes(1<<20)
	server := httptest.NewUnstartedServer(s.Store.(*blob.Dir))
	server.Config.ReadHeaderTimeout, server.Config.ReadTimeout, server.Config.WriteTimeout = time.Minute, time.Nanosecond, time.Nanosecond
	server.Start()
	defer server.Close()
	s.origin = server.URL
	s.store(t, "slow", data)
	if got := s.expect(t, http.MethodGet, s.signGet(t, "slow", time.Minute), nil, http.StatusOK); !bytes.Equal(got.body, data) {
		t.Errorf("the download ended after %d bytes", len(got.body))
	}
}

func TestS3URLs(t *testing.T) {
	for want, cfg := range map[string]blob.S3Config{
		"https://files.s3.eu-west-1.amazonaws.com/k?": {Bucket: "files", Region: "eu-west-1"},
		"https://s3.us-east-1.amazonaws.com/a.b/k?":   {Bucket: "a.b"},
		"https://s3.example/files/k?":                 {Bucket: "files", Endpoint: "http://s3:8333", PublicEndpoint: "https://S3.example:443/"},
		"https://files.s3.example/k?":                 {Bucket: "files", Endpoint: "https://{bucket}.s3.example"},
	} {
		s, err := blob.OpenS3(cfg) // signing needs no connection
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.SignGet(t.Context(), "k", time.Minute); err != nil || !strings.HasPrefix(got, want) {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}
