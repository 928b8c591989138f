package blob

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"
	"github.com/cenkalti/backoff/v5"
)

const (
	// s3Timeout is how long a request may make no progress.
	s3Timeout = 20 * time.Second
	// s3RequestTTL allows for a clock that differs from that of the service.
	s3RequestTTL = 15 * time.Minute
	// The pauses between s3Attempts double, and add up to about three seconds.
	s3Attempts   = 6
	s3FirstPause = 100 * time.Millisecond
)

var (
	// ErrNoCredentials means that the source of the credentials has failed.
	ErrNoCredentials = errors.New("S3: no credentials")

	errStalled = errors.New("the service does not respond")
)

// ResponseError is a response of an S3 service that reports a failure.
type ResponseError struct {
	Method string
	Status int
	Code   string // such as NoSuchBucket; it may be empty
}

func (e *ResponseError) Error() string {
	return fmt.Sprintf("S3: %s: status %d, code %.64q", e.Method, e.Status, e.Code)
}

// temporary reports whether the service asks for the request to be repeated, as it does with SlowDown.
func (e *ResponseError) temporary() bool {
	return e.Status == http.StatusTooManyRequests || e.Status >= http.StatusInternalServerError && e.Status != http.StatusNotImplemented
}

type s3Request struct {
	method string
	url    *url.URL
	query  url.Values
	header http.Header
	object Object // describes body
	body   io.Reader
}

type allHeaders struct{}

func (allHeaders) IsSigned(string) bool { return true }

// presign returns a URL that allows one kind of request, with exactly its headers.
func (s *S3) presign(ctx context.Context, r s3Request, ttl time.Duration) (string, error) {
	key, err := s.cfg.Credentials(ctx)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoCredentials, err)
	}
	u, header := *r.url, http.Header{}
	query := url.Values{"X-Amz-Expires": {strconv.Itoa(max(1, int(ttl/time.Second)))}}
	maps.Copy(query, r.query)
	maps.Copy(header, r.header)
	u.RawQuery = query.Encode()
	err = s.signer.SignRequest(&sigv4.SignRequestInput{
		Request:     &http.Request{Method: r.method, URL: &u, Header: header},
		Credentials: credentials.Credentials{AccessKeyID: key.AccessKeyID, SecretAccessKey: key.SecretAccessKey, SessionToken: key.SessionToken},
		Service:     "s3", Region: s.cfg.Region, SignatureType: v4.SignatureTypeQueryString,
	})
	return u.String(), err
}

// call sends a request and returns the body of its response.
func (s *S3) call(ctx context.Context, r s3Request) ([]byte, error) {
	response, err := s.send(ctx, r)
	if err != nil {
		return nil, err
	}
	return readAndClose(response)
}

// send sends a request, and repeats it while the service is overloaded. Its errors never contain the signed URL.
func (s *S3) send(ctx context.Context, r s3Request) (response *s3Response, err error) {
	attempts, nextBody := bodies(r.body)
	err = retry(ctx, attempts, func() (err error) {
		r.body = nextBody()
		response, err = s.sendOnce(ctx, r)
		return err
	})
	return response, err
}

// Retry repeats f while a bucket is overloaded. [S3.Put] does that itself only for a body that it can read again,
// so f should open any other body anew.
func Retry(ctx context.Context, f func() error) error { return retry(ctx, s3Attempts, f) }

func retry(ctx context.Context, attempts int, f func() error) error {
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval, pauses.Multiplier = s3FirstPause, 2
	for attempt := 1; ; attempt++ {
		err := f()
		if failure, ok := errors.AsType[*ResponseError](err); !ok || !failure.temporary() || attempt == attempts {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pauses.NextBackOff()):
		}
	}
}

// bodies returns how often body can be sent, and a function that returns a reader for each attempt. The readers
// are independent, because net/http may still use one after the response has arrived.
func bodies(body io.Reader) (attempts int, next func() io.Reader) {
	if body == nil {
		return s3Attempts, func() io.Reader { return nil }
	}
	if file, ok := body.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil {
			return s3Attempts, func() io.Reader { return io.NewSectionReader(file, start, 1<<62) }
		}
	}
	return 1, func() io.Reader { return body }
}

func (s *S3) sendOnce(ctx context.Context, r s3Request) (*s3Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	response := &s3Response{body: http.NoBody, cancel: cancel, stall: time.AfterFunc(s3Timeout, func() { cancel(errStalled) })}
	req, err := s.newRequest(ctx, r, func() { response.stall.Reset(s3Timeout) })
	if err != nil {
		return nil, errors.Join(err, response.Close())
	}
	resp, err := s.client.Do(req) //nolint:bodyclose // response.Close closes it
	if err != nil {
		return nil, errors.Join(fmt.Errorf("S3: %s: %w", r.method, errors.Unwrap(err)), response.Close())
	}
	response.stall.Stop()
	response.body, response.length, response.etag = resp.Body, resp.ContentLength, resp.Header.Get("Etag")
	if resp.StatusCode < http.StatusMultipleChoices {
		return response, nil
	}
	var failure struct{ Code string }
	body, _ := readAndClose(response) // the status is enough
	_ = xml.Unmarshal(body, &failure) // the response to HEAD has no body
	if resp.StatusCode == http.StatusNotFound && (r.method == http.MethodHead || failure.Code == "NoSuchKey") {
		return nil, ErrNotFound
	}
	return nil, &ResponseError{Method: r.method, Status: resp.StatusCode, Code: failure.Code}
}

// newRequest signs r. It calls progress whenever a part of the body is sent.
func (s *S3) newRequest(ctx context.Context, r s3Request, progress func()) (*http.Request, error) {
	signed, err := s.presign(ctx, r, s3RequestTTL)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, r.method, signed, nil)
	if err != nil {
		return nil, fmt.Errorf("S3: %s: invalid request", r.method)
	}
	maps.Copy(req.Header, r.header)
	req.Header["Idempotency-Key"] = nil // lets net/http repeat the request if an idle connection was closed
	if r.body == nil {
		return req, nil
	}
	if r.object.Size == 0 { // net/http would send a body of length 0 in chunks
		_, err := io.Copy(io.Discard, verified(r.object, r.body))
		return req, err
	}
	attempts, next := bodies(r.body)
	open := func() io.ReadCloser { return io.NopCloser(progressReader{verified(r.object, next()), progress}) }
	req.Body, req.ContentLength = open(), r.object.Size
	if attempts > 1 {
		req.GetBody = func() (io.ReadCloser, error) { return open(), nil }
	}
	return req, nil
}

type progressReader struct {
	source   io.Reader
	progress func()
}

func (p progressReader) Read(b []byte) (int, error) {
	defer p.progress()
	return p.source.Read(b)
}

// s3Response is the body of a response. A read fails if the service sends nothing for s3Timeout.
type s3Response struct {
	length int64
	etag   string
	body   io.ReadCloser
	stall  *time.Timer
	cancel context.CancelCauseFunc
}

func (r *s3Response) Read(b []byte) (int, error) {
	r.stall.Reset(s3Timeout)
	defer r.stall.Stop()
	return r.body.Read(b)
}

func (r *s3Response) Close() error {
	defer r.cancel(nil)
	r.stall.Stop()
	return r.body.Close()
}
