package blob_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"catbird/persistence/blob"
	"catbird/test/fakes3"
	"catbird/test/servers"
	"catbird/test/tier"
)

// fault handles a request instead of the bucket.
type fault func(w http.ResponseWriter, r *http.Request, bucket http.Handler)

func reset(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

func stall(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

func cutResponse(w http.ResponseWriter, r *http.Request, bucket http.Handler) {
	bucket.ServeHTTP(httptest.NewRecorder(), r)
	w.Header().Set("Content-Length", "100")
	fmt.Fprint(w, "<")
}

func refuse(status int, details string) fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error>%s</Error>", details)
	}
}

// newFaulty returns a bucket in which f handles the first requests that have this method and parameter.
func newFaulty(t *testing.T, method, parameter string, times int64, f fault) (s *blob.S3, matched *atomic.Int64) {
	fake, matched := fakes3.Start(t), new(atomic.Int64)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == method && strings.Contains(r.URL.RawQuery, parameter) && matched.Add(1) <= times {
			f(w, r, fake)
		} else {
			fake.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(front.Close)
	return newS3(t, servers.Bucket{Endpoint: front.URL, Name: fakes3.Name, AccessKeyID: "id", SecretAccessKey: "secret"}).Store.(*blob.S3), matched
}

func TestStreamSurvivesTemporaryFaults(t *testing.T) {
	tier.More(t)
	content := bytes.Repeat([]byte("12345678"), 1<<20+1)
	for name, c := range map[string]struct {
		method, parameter string
		times             int64
		fault             fault
	}{
		"resets at the start":  {http.MethodPost, "uploads", 2, reset},
		"resets of a part":     {http.MethodPut, "partNumber=1", 3, reset},
		"a stalled part":       {http.MethodPut, "partNumber=2", 1, stall},
		"RequestTimeout":       {http.MethodPut, "partNumber=2", 1, refuse(http.StatusBadRequest, "<Code>RequestTimeout</Code>")},
		"an error with 200":    {http.MethodPost, "uploadId", 1, refuse(http.StatusOK, "<Code>InternalError</Code>")},
		"a lost last response": {http.MethodPost, "uploadId", 1, cutResponse},
	} {
		t.Run(name, func(t *testing.T) {
			s, matched := newFaulty(t, c.method, c.parameter, c.times, c.fault)
			s.SetTimeout(3 * time.Second)
			if err := s.PutStream(t.Context(), "a", bytes.NewReader(content), 0); err != nil || matched.Load() <= c.times {
				t.Fatalf("got %v after %d attempts", err, matched.Load())
			}
			r, err := s.Open(t.Context(), "a")
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, content) {
				t.Errorf("got %d bytes, %v", len(got), err)
			}
		})
	}
}

func TestBrokenDownloadIsRetried(t *testing.T) {
	s, _ := newFaulty(t, http.MethodGet, "", 1, cutResponse)
	if err := blob.Write(t.Context(), s, "a", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if got, err := blob.Read(t.Context(), s, "a"); err != nil || string(got) != "x" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRetriesOfAStalledBucketEnd(t *testing.T) {
	s, matched := newFaulty(t, http.MethodGet, "", 100, stall)
	s.SetTimeout(50 * time.Millisecond)
	if _, err := blob.Read(t.Context(), s, "a"); err == nil || matched.Load() > 3 {
		t.Errorf("got %v after %d attempts", err, matched.Load())
	}
}

func TestWrongRegionNamesTheRightOne(t *testing.T) {
	for _, f := range []fault{
		refuse(http.StatusBadRequest, "<Region>eu-west-1</Region>"),
		refuse(http.StatusBadRequest, "<Message>the region 'us-east-1' is wrong; expecting 'eu-west-1'</Message>"),
		func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
			w.WriteHeader(http.StatusMovedPermanently)
		},
	} {
		s, _ := newFaulty(t, http.MethodPut, "", 1, f)
		if err := blob.Write(t.Context(), s, "a", nil); err == nil || !strings.Contains(err.Error(), "in the region eu-west-1") {
			t.Errorf("got %v", err)
		}
	}
}
