package blob_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"catbird/persistence/blob"
	"catbird/test/fakes3"
	"catbird/test/servers"
)

func newFake(t *testing.T) (*fakes3.Bucket, subject, *blob.S3) {
	t.Helper()
	fake := fakes3.Start(t)
	s := newS3(t, servers.Bucket{Endpoint: fake.URL, Name: fakes3.Name, AccessKeyID: "id", SecretAccessKey: "secret"})
	return fake, s, s.Store.(*blob.S3)
}

func TestUploadsWorkOnEveryKindOfService(t *testing.T) {
	for name, c := range map[string]struct {
		service fakes3.Interceptor
		want    blob.Features
	}{
		"supports everything":   {nil, blob.Features{Conditional: true, Checksum: true}},
		"refuses the condition": {fakes3.RefuseHeader("If-None-Match"), blob.Features{Checksum: true}},
		"ignores the condition": {fakes3.IgnoreHeader("If-None-Match"), blob.Features{Checksum: true}},
		"refuses the checksum":  {fakes3.RefuseHeader("X-Amz-Checksum-Sha256"), blob.Features{Conditional: true}},
	} {
		t.Run(name, func(t *testing.T) {
			fake, s, bucket := newFake(t)
			fake.Intercept(c.service)
			if err := bucket.Probe(t.Context()); err != nil || bucket.Features() != c.want {
				t.Fatalf("features %+v, error %v, want %+v", bucket.Features(), err, c.want)
			}
			s.store(t, "a", []byte("first"))
			s.expect(t, http.MethodPut, s.signPut(t, "a", []byte("other"), time.Minute), []byte("other"), http.StatusOK, http.StatusPreconditionFailed)
			s.expectContent(t, "a", []byte("first"))
			if err := s.Delete(t.Context(), "a"); err != nil || len(fake.Keys("")) > 0 {
				t.Errorf("left behind: %v, error %v", fake.Keys(""), err)
			}
		})
	}
}

func TestProbeNeedsEveryPermission(t *testing.T) {
	for _, method := range []string{http.MethodPut, http.MethodGet, http.MethodDelete} {
		fake, _, bucket := newFake(t)
		fake.Intercept(fakes3.Deny(method))
		err := bucket.Probe(t.Context())
		if failure, ok := errors.AsType[*blob.ResponseError](err); !ok || failure.Method != method || failure.Code != "AccessDenied" {
			t.Errorf("without %s: %v", method, err)
		}
	}
}

func TestSlowDownIsRetried(t *testing.T) {
	t.Parallel()
	fake, s, bucket := newFake(t)
	requests := 0
	fake.Intercept(func(*http.Request) (int, string) {
		if requests++; requests%2 == 1 {
			return http.StatusServiceUnavailable, "SlowDown"
		}
		return 0, ""
	})
	if err := errors.Join(bucket.Probe(t.Context()), blob.Write(t.Context(), s, "a", []byte("x"))); err != nil {
		t.Fatal(err)
	}
	for _, err := range s.List(t.Context(), "") {
		if _, statErr := s.Stat(t.Context(), "a"); err != nil || statErr != nil {
			t.Fatal(err, statErr)
		}
	}
	fake.Intercept(func(*http.Request) (int, string) { return http.StatusServiceUnavailable, "SlowDown" })
	if failure, ok := errors.AsType[*blob.ResponseError](s.Delete(t.Context(), "a")); !ok || failure.Code != "SlowDown" {
		t.Errorf("the retries ended with %v", failure)
	}
}
