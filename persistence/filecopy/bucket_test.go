package filecopy

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"catbird/persistence/blob"
	"catbird/test/fakes3"
)

func newBucket(t *testing.T, service fakes3.Interceptor) *blob.S3 {
	t.Helper()
	fake := fakes3.Start(t)
	fake.Intercept(service)
	bucket, err := blob.OpenS3(blob.S3Config{Bucket: fakes3.Name, Endpoint: fake.URL, AccessKeyID: "id", SecretAccessKey: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(bucket.Close)
	return bucket
}

func TestCopyRetriesSlowDown(t *testing.T) {
	puts := 0
	bucket := newBucket(t, func(r *http.Request) (int, string) {
		if r.Method == http.MethodPut {
			if puts++; puts == 1 {
				return http.StatusServiceUnavailable, "SlowDown"
			}
		}
		return 0, ""
	})
	r, err := Copy(t.Context(), Job{Listed: newUploads(1), To: bucket, From: []Source{storeWith("0000")}})
	if err != nil || r.Copied != 1 {
		t.Fatalf("got %+v, %v; want one copied file", r, err)
	}
}

func TestFindMissingNamesTheRefusal(t *testing.T) {
	bucket := newBucket(t, func(*http.Request) (int, string) { return http.StatusBadRequest, "ExpiredToken" })
	if _, err := FindMissing(t.Context(), newUploads(1), bucket, time.Time{}); err == nil || !strings.Contains(err.Error(), "ExpiredToken") {
		t.Fatalf("got %v, want the code of the bucket", err)
	}
}
