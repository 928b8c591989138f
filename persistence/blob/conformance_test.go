package blob_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"go.uber.org/goleak"

	"catbird/persistence/blob"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// subject is a store, with a client for its URLs.
type subject struct {
	blob.Store
	origin string // of relative URLs
	client *http.Client
}

func newDir(t *testing.T, path string) subject {
	t.Helper()
	dir, err := blob.OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(dir)
	t.Cleanup(server.Close)
	return subject{dir, server.URL, server.Client()}
}

func newS3(t *testing.T, b servers.Bucket) subject {
	t.Helper()
	s, err := blob.OpenS3(blob.S3Config{Bucket: b.Name, Endpoint: b.Endpoint, AccessKeyID: b.AccessKeyID, SecretAccessKey: b.SecretAccessKey})
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(s.Close)
	t.Cleanup(client.CloseIdleConnections)
	return subject{s, "", client}
}

func TestDirConformance(t *testing.T) { conform(t, newDir(t, t.TempDir()+"/data/blobs")) }

func TestS3Conformance(t *testing.T) {
	tier.Long(t, "starts SeaweedFS")
	bucket := servers.SeaweedFS(t)
	s := newS3(t, bucket)
	conform(t, s)
	t.Run("versioning", func(t *testing.T) { testVersioning(t, s, s.Store.(*blob.S3)) })

	t.Run("wrong settings are errors that reveal no signature", func(t *testing.T) {
		wrongKey, wrongName := bucket, bucket
		wrongKey.SecretAccessKey, wrongName.Name = "wrong", "missing"
		for code, b := range map[string]servers.Bucket{"SignatureDoesNotMatch": wrongKey, "NoSuchBucket": wrongName} {
			var got error
			for _, err := range newS3(t, b).List(t.Context(), "") {
				got = err
			}
			if got == nil || !strings.Contains(got.Error(), code) || strings.Contains(got.Error(), "X-Amz") {
				t.Errorf("err = %v, want %s", got, code)
			}
		}
		if _, err := newS3(t, wrongKey).Stat(t.Context(), "a"); err == nil || errors.Is(err, blob.ErrNotFound) {
			t.Errorf("Stat with a wrong key: %v", err)
		}
	})
}

func conform(t *testing.T, s subject) {
	for name, test := range map[string]func(*testing.T, subject){
		"round trip": testRoundTrip, "only the signed size": testOnlySignedSize, "at most once": testAtMostOnce,
		"interrupted upload": testInterruptedUpload, "changed URLs": testChangedURLs, "expiry": testExpiry,
		"never a page": testNeverAPage, "list": testList, "invalid keys": testInvalidKeys, "put and open": testPutAndOpen,
		"join": testJoin,
	} {
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
}

func testJoin(t *testing.T, s subject) {
	ctx, data := t.Context(), randomBytes(100_000)
	whole := blob.Object{Key: "join/whole", Size: int64(len(data)), SHA256: sha256.Sum256(data)}
	if err := errors.Join(blob.Write(ctx, s, "join/a", data[:70_000]), blob.Write(ctx, s, "join/b", data[70_000:])); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range [][]string{{"join/b", "join/a"}, {"join/a"}, {"join/a", "join/missing"}, {"join/a", "join/b", "join/b"}} {
		err := blob.Join(ctx, s, whole, wrong)
		if _, found := s.Stat(ctx, whole.Key); err == nil || !errors.Is(found, blob.ErrNotFound) {
			t.Errorf("%v: Join: %v, Stat: %v", wrong, err, found)
		}
	}
	if err := blob.Join(ctx, s, whole, []string{"join/a", "join/b"}); err != nil {
		t.Fatal(err)
	}
	if got, err := blob.Read(ctx, s, whole.Key); err != nil || !bytes.Equal(got, data) {
		t.Errorf("read %d bytes: %v", len(got), err)
	}
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n)}).Read(b) // never fails
	return b
}

func (s subject) signPut(t *testing.T, key string, data []byte, ttl time.Duration) blob.Request {
	t.Helper()
	r, err := s.SignPut(t.Context(), blob.Object{Key: key, Size: int64(len(data)), SHA256: sha256.Sum256(data)}, ttl)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (s subject) signGet(t *testing.T, key string, ttl time.Duration) blob.Request {
	t.Helper()
	url, err := s.SignGet(t.Context(), key, ttl)
	if err != nil {
		t.Fatal(err)
	}
	return blob.Request{URL: url}
}

type response struct {
	status int // 0 after a network error
	header http.Header
	body   []byte
}

func (s subject) stream(ctx context.Context, method string, r blob.Request, body io.Reader, size int) response {
	req, err := http.NewRequestWithContext(ctx, method, s.origin+r.URL, body)
	if err != nil {
		panic(err)
	}
	req.ContentLength = int64(size)
	for name, value := range r.Headers {
		req.Header.Set(name, value)
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return response{}
	}
	defer func() { _ = resp.Body.Close() }()
	data, _ := io.ReadAll(resp.Body) // callers compare it
	return response{resp.StatusCode, resp.Header, data}
}

// expect sends a request, and fails the test unless the response has one of the statuses.
func (s subject) expect(t *testing.T, method string, r blob.Request, data []byte, statuses ...int) response {
	t.Helper()
	got := s.stream(t.Context(), method, r, bytes.NewReader(data), len(data))
	if !slices.Contains(statuses, got.status) {
		t.Fatalf("%s %s: status %d, want %v: %.200q", method, r.URL, got.status, statuses, got.body)
	}
	return got
}

func (s subject) store(t *testing.T, key string, data []byte) {
	t.Helper()
	if got := s.expect(t, http.MethodPut, s.signPut(t, key, data, time.Minute), data, http.StatusOK); len(got.body) > 0 {
		t.Fatalf("the response to a PUT is %.200q; clients take any body for the page of a proxy", got.body)
	}
}

func (s subject) expectContent(t *testing.T, key string, want []byte) {
	t.Helper()
	if got := s.expect(t, http.MethodGet, s.signGet(t, key, time.Minute), nil, http.StatusOK); !bytes.Equal(got.body, want) {
		t.Fatalf("%s has %d other bytes", key, len(got.body))
	}
	if size, err := s.Stat(t.Context(), key); err != nil || size != int64(len(want)) {
		t.Fatalf("Stat(%s) = %d, %v", key, size, err)
	}
}

func (s subject) expectMissing(t *testing.T, key string) {
	t.Helper()
	if _, err := s.Stat(t.Context(), key); !errors.Is(err, blob.ErrNotFound) {
		t.Fatalf("Stat(%s): %v, want ErrNotFound", key, err)
	}
	// Clients rely on these texts to distinguish a missing file from the 404 of a proxy.
	want := "the file does not exist"
	if _, isS3 := s.Store.(*blob.S3); isS3 {
		want = "NoSuchKey"
	}
	if got := s.expect(t, http.MethodGet, s.signGet(t, key, time.Minute), nil, http.StatusNotFound); !bytes.Contains(got.body, []byte(want)) {
		t.Fatalf("the response for the missing file %s is %q, want it to contain %q", key, got.body, want)
	}
}

func testRoundTrip(t *testing.T, s subject) {
	for _, size := range []int{1, 9<<20 + 1} {
		key, data := fmt.Sprint("trip/a-", size), randomBytes(size)
		s.expectMissing(t, key)
		s.store(t, key, data)
		s.expectContent(t, key, data)
		rest := s.signGet(t, key, time.Minute)
		rest.Headers = map[string]string{"Range": fmt.Sprintf("bytes=%d-", size/2)}
		if got := s.expect(t, http.MethodGet, rest, nil, http.StatusPartialContent); !bytes.Equal(got.body, data[size/2:]) {
			t.Error("the range has other bytes")
		}
		if err := errors.Join(s.Delete(t.Context(), key), s.Delete(t.Context(), key)); err != nil {
			t.Fatal(err)
		}
		s.expectMissing(t, key)
	}
}

// SeaweedFS 4.18 ignores the hash, so only TestDirVerifiesTheHash sends other bytes of the same size.
func testOnlySignedSize(t *testing.T, s subject) {
	data := []byte("the signed bytes")
	put := s.signPut(t, "exact", data, time.Minute)
	for _, other := range []string{"", "the signed", "the signed bytes and more"} {
		s.expect(t, http.MethodPut, put, []byte(other), http.StatusBadRequest, http.StatusForbidden)
		s.expectMissing(t, "exact")
	}
	s.stream(t.Context(), http.MethodPut, put, strings.NewReader("more bytes, without a length"), -1)
	s.expectMissing(t, "exact")
	s.expect(t, http.MethodPut, put, data, http.StatusOK)
}

func testAtMostOnce(t *testing.T, s subject) {
	s.store(t, "once", []byte("first"))
	for _, text := range []string{"first", "second"} {
		put := s.signPut(t, "once", []byte(text), time.Minute)
		s.expect(t, http.MethodPut, put, []byte(text), http.StatusPreconditionFailed)
		delete(put.Headers, "If-None-Match")
		s.expect(t, http.MethodPut, put, []byte(text), http.StatusPreconditionFailed, http.StatusForbidden, http.StatusBadRequest)
	}
	s.expectContent(t, "once", []byte("first"))
}

func testInterruptedUpload(t *testing.T, s subject) {
	data := randomBytes(200_000)
	half := io.MultiReader(bytes.NewReader(data[:100_000]), iotest.ErrReader(errors.New("interrupted")))
	s.stream(t.Context(), http.MethodPut, s.signPut(t, "interrupted", data, time.Minute), half, len(data))
	s.expectMissing(t, "interrupted")
	// If the server starts the first attempt late, it displaces the second. Clients then try again.
	if s.expect(t, http.MethodPut, s.signPut(t, "interrupted", data, time.Minute), data, http.StatusOK, http.StatusConflict).status != http.StatusOK {
		s.store(t, "interrupted", data)
	}
	s.expectContent(t, "interrupted", data)
}

func testChangedURLs(t *testing.T, s subject) {
	data := []byte("private")
	s.store(t, "url-one", data)
	s.store(t, "url-two", data)
	get, put := s.signGet(t, "url-one", time.Minute), s.signPut(t, "url-one", data, time.Minute)
	unsigned, _, _ := strings.Cut(get.URL, "?")
	for _, url := range []string{unsigned, put.URL, strings.Replace(get.URL, "url-one", "url-two", 1), strings.Replace(get.URL, "xpires=", "xpires=1", 1)} {
		s.expect(t, http.MethodGet, blob.Request{URL: url}, nil, http.StatusForbidden)
	}
	s.expect(t, http.MethodPut, get, data, http.StatusForbidden)
	s.expect(t, http.MethodDelete, get, nil, http.StatusForbidden)
	put.URL = strings.Replace(put.URL, "url-one", "url-three", 1)
	s.expect(t, http.MethodPut, put, data, http.StatusForbidden)
	s.expectContent(t, "url-one", data)
}

func testExpiry(t *testing.T, s subject) {
	data, ttl := []byte("late"), -2*time.Second
	if _, isS3 := s.Store.(*blob.S3); isS3 { // S3 has no URLs that have expired from the start
		ttl = time.Second
	}
	s.store(t, "early", data)
	get, put := s.signGet(t, "early", ttl), s.signPut(t, "late", data, ttl)
	<-time.After(2 * ttl)
	s.expect(t, http.MethodGet, get, nil, http.StatusForbidden)
	s.expect(t, http.MethodPut, put, data, http.StatusForbidden)
}

func testNeverAPage(t *testing.T, s subject) {
	page := []byte("<!doctype html><script>alert(1)</script>")
	put := s.signPut(t, "page", page, time.Minute)
	put.Headers["Content-Type"] = "text/html"
	if s.expect(t, http.MethodPut, put, page, http.StatusOK, http.StatusForbidden).status != http.StatusOK {
		s.store(t, "page", page)
	}
	get := s.signGet(t, "page", time.Minute)
	for _, url := range []string{get.URL, strings.Replace(get.URL, "application%2Foctet-stream", "text%2Fhtml", 1)} {
		got := s.stream(t.Context(), http.MethodGet, blob.Request{URL: url}, nil, 0)
		if url != get.URL && got.status == http.StatusForbidden {
			continue
		}
		if got.header.Get("Content-Type") != "application/octet-stream" || got.header.Get("Content-Disposition") != "attachment" {
			t.Errorf("status %d with headers %v", got.status, got.header)
		}
	}
}

func testList(t *testing.T, s subject) {
	count := 5
	if _, isS3 := s.Store.(*blob.S3); isS3 {
		count = 1005 // more than one page
	}
	want := map[string]bool{}
	for i := range count {
		key := fmt.Sprintf("list/%d/x", i%3) + fmt.Sprint(i)
		want[key] = true
		s.store(t, key, []byte(key))
	}
	s.store(t, "listless", []byte("other"))
	for _, err := range s.List(t.Context(), "list/") {
		if err != nil {
			t.Fatal(err)
		}
		break
	}
	for e, err := range s.List(t.Context(), "list/") {
		if err != nil || !want[e.Key] || e.Size != int64(len(e.Key)) || time.Since(e.Modified).Abs() > 10*time.Minute {
			t.Fatalf("unexpected entry %+v, %v", e, err)
		}
		delete(want, e.Key)
		if err := s.Delete(t.Context(), e.Key); err != nil {
			t.Fatal(err)
		}
	}
	if len(want) > 0 {
		t.Errorf("%d objects were not listed", len(want))
	}
	for e, err := range s.List(t.Context(), "list/") {
		t.Errorf("after the deletion: %+v, %v", e, err)
	}
}

func testInvalidKeys(t *testing.T, s subject) {
	for _, key := range []string{"", "/a", "a/", "a//b", "../a", "a_b", "a?b", "a\n", strings.Repeat("a", 256)} {
		_, put := s.SignPut(t.Context(), blob.Object{Key: key, Size: 1}, time.Minute)
		_, get := s.SignGet(t.Context(), key, time.Minute)
		_, stat := s.Stat(t.Context(), key)
		if put == nil || get == nil || stat == nil || errors.Is(stat, blob.ErrNotFound) || s.Delete(t.Context(), key) == nil {
			t.Errorf("%q was accepted", key)
		}
	}
}
