// Package fakes3 is a bucket in memory that behaves like the S3 services that tests cannot start, and fails on
// request. It does not verify signatures; the tests against SeaweedFS do.
package fakes3

import (
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Name is the name of the bucket.
const Name = "files"

// Bucket is a running service with one bucket. It is safe for concurrent use.
type Bucket struct {
	// URL is the endpoint of the service.
	URL string

	mu        sync.Mutex
	objects   map[string]object
	parts     map[string]map[int][]byte // of the multipart upload of each key
	changes   []string
	intercept Interceptor
}

type object struct {
	data     []byte
	modified time.Time
}

// Interceptor sees each request first, one at a time, and may change it. A status other than 0 refuses the request.
type Interceptor func(r *http.Request) (status int, code string)

// RefuseHeader answers requests that have a header with status 501, as Backblaze B2 does for If-None-Match.
func RefuseHeader(name string) Interceptor {
	return func(r *http.Request) (int, string) {
		if r.Header.Get(name) != "" {
			return http.StatusNotImplemented, "NotImplemented"
		}
		return 0, ""
	}
}

// IgnoreHeader removes a header, as Garage and Google Cloud Storage do with If-None-Match.
func IgnoreHeader(name string) Interceptor {
	return func(r *http.Request) (int, string) {
		r.Header.Del(name)
		return 0, ""
	}
}

// Deny refuses requests with these methods.
func Deny(methods ...string) Interceptor {
	return func(r *http.Request) (int, string) {
		if slices.Contains(methods, r.Method) {
			return http.StatusForbidden, "AccessDenied"
		}
		return 0, ""
	}
}

// Start starts a service on the loopback interface. The test's cleanup stops it.
func Start(t testing.TB) *Bucket {
	b, stop := Listen()
	t.Cleanup(stop)
	return b
}

// Listen is Start outside a test. The caller must call stop.
func Listen() (b *Bucket, stop func()) {
	b = &Bucket{objects: map[string]object{}, parts: map[string]map[int][]byte{}}
	server := httptest.NewServer(b)
	b.URL = server.URL
	return b, server.Close
}

// Intercept replaces the interceptor. nil removes it.
func (b *Bucket) Intercept(f Interceptor) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.intercept = f
}

// Set stores an object.
func (b *Bucket) Set(key, data string, modified time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.objects[key] = object{[]byte(data), modified}
}

// Keys returns the sorted keys that start with prefix.
func (b *Bucket) Keys(prefix string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.keys(prefix)
}

// TakeChanges returns the writes and deletions since its last call, such as "PUT a/b".
func (b *Bucket) TakeChanges() (changes []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changes, b.changes = b.changes, nil
	return changes
}

func (b *Bucket) keys(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.objects)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

// ServeHTTP lets a test put a faulty connection in front of the bucket.
func (b *Bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.intercept != nil {
		if status, code := b.intercept(r); status != 0 {
			refuse(w, status, code)
			return
		}
	}
	bucket, key, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	o, exists := b.objects[key]
	switch {
	case bucket != Name:
		refuse(w, http.StatusNotFound, "NoSuchBucket")
	case key == "":
		b.list(w, r.URL.Query().Get("prefix"))
	case r.URL.Query().Has("uploads"):
		b.parts[key] = map[int][]byte{}
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.URL.Query().Has("uploadId"):
		b.continueUpload(w, r, key, body)
	case r.Method == http.MethodPut && exists && r.Header.Get("If-None-Match") == "*":
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	case r.Method == http.MethodPut:
		b.objects[key], b.changes = object{body, time.Now()}, append(b.changes, "PUT "+key)
	case r.Method == http.MethodDelete:
		delete(b.objects, key)
		b.changes = append(b.changes, "DELETE "+key)
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		w.Header().Set("Content-Length", strconv.Itoa(len(o.data)))
		_, _ = w.Write(o.data) // the client reports a failure
	}
}

func (b *Bucket) continueUpload(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	switch parts := b.parts[key]; {
	case parts == nil:
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		number, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
		parts[number] = body
	case r.Method == http.MethodPost:
		var data []byte
		for i := range len(parts) {
			data = append(data, parts[i+1]...)
		}
		b.objects[key], b.changes = object{data, time.Now()}, append(b.changes, "PUT "+key)
		fmt.Fprint(w, "<CompleteMultipartUploadResult/>")
		fallthrough
	default:
		delete(b.parts, key)
	}
}

func (b *Bucket) list(w io.Writer, prefix string) {
	type entry struct {
		Key          string
		Size         int
		LastModified time.Time
	}
	var page struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []entry
	}
	for _, key := range b.keys(prefix) {
		page.Contents = append(page.Contents, entry{key, len(b.objects[key].data), b.objects[key].modified})
	}
	_ = xml.NewEncoder(w).Encode(page) // the client reports a failure
}
