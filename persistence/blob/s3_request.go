package blob

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"
)

const (
	// s3Timeout is how long a request may make no progress.
	s3Timeout = 20 * time.Second
	// s3RequestTTL allows for a clock that differs from that of the service.
	s3RequestTTL = 15 * time.Minute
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
	Region string // of the bucket, if the service names another one than the configured one
}

func (e *ResponseError) Error() string {
	text := fmt.Sprintf("S3: %s: status %d, code %.64q", e.Method, e.Status, e.Code)
	if e.Region != "" {
		text += ": the bucket is in the region " + e.Region
	}
	return text
}

// expectedRegion finds the region in the message with which S3 refuses a signed URL.
var expectedRegion = regexp.MustCompile(`expecting '([^']+)'`)

var regionName = regexp.MustCompile(`^[\w-]{1,63}$`)

// parseFailure returns the error in a response.
func (s *S3) parseFailure(method string, status int, header http.Header, body []byte) *ResponseError {
	var failure struct{ Code, Message, Region string }
	_ = xml.Unmarshal(body, &failure) // the response to HEAD has no body
	if found := expectedRegion.FindStringSubmatch(failure.Message); found != nil {
		failure.Region = found[1]
	}
	e := &ResponseError{Method: method, Status: status, Code: failure.Code}
	if region := cmp.Or(header.Get("X-Amz-Bucket-Region"), failure.Region); region != s.cfg.Region && regionName.MatchString(region) {
		e.Region = region
	}
	return e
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
func (s *S3) call(ctx context.Context, r s3Request) (body []byte, err error) {
	err = s.exchange(ctx, r, func(response *s3Response) (err error) {
		body, err = readAndClose(response)
		return err
	})
	return body, err
}

// send sends a request. The caller closes the response.
func (s *S3) send(ctx context.Context, r s3Request) (response *s3Response, err error) {
	err = s.exchange(ctx, r, func(received *s3Response) error {
		response = received
		return nil
	})
	return response, err
}

// exchange sends a request and passes its response to use. It repeats both after a temporary failure, if the body can
// be read again. Its errors never contain the signed URL.
func (s *S3) exchange(ctx context.Context, r s3Request, use func(*s3Response) error) error {
	repeatable, nextBody := bodies(r.body)
	attempt := func() error {
		r.body = nextBody()
		response, err := s.sendOnce(ctx, r)
		if err != nil {
			return err
		}
		return use(response)
	}
	if !repeatable {
		return attempt()
	}
	return Retry(ctx, attempt)
}

// bodies returns whether body can be sent again, and a function that returns a reader for each attempt. The readers
// are independent, because net/http may still use one after the response has arrived.
func bodies(body io.Reader) (repeatable bool, next func() io.Reader) {
	if body == nil {
		return true, func() io.Reader { return nil }
	}
	if file, ok := body.(interface {
		io.ReaderAt
		io.Seeker
	}); ok {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil {
			return true, func() io.Reader { return io.NewSectionReader(file, start, 1<<62) }
		}
	}
	return false, func() io.Reader { return body }
}

func (s *S3) sendOnce(ctx context.Context, r s3Request) (*s3Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	response := &s3Response{body: http.NoBody, cancel: cancel, timeout: s.timeout, stall: time.AfterFunc(s.timeout, func() { cancel(errStalled) })}
	req, err := s.newRequest(ctx, r, func() { response.stall.Reset(s.timeout) })
	if err != nil {
		return nil, errors.Join(err, response.Close())
	}
	resp, err := s.client.Do(req) //nolint:bodyclose // response.Close closes it
	if err != nil {
		return nil, errors.Join(fmt.Errorf("S3: %s: %w", r.method, connectionError{errors.Unwrap(err)}), response.Close())
	}
	response.stall.Stop()
	response.body, response.length, response.etag = resp.Body, resp.ContentLength, resp.Header.Get("Etag")
	if resp.StatusCode < http.StatusMultipleChoices {
		return response, nil
	}
	body, _ := readAndClose(response) // the status is enough
	failure := s.parseFailure(r.method, resp.StatusCode, resp.Header, body)
	if resp.StatusCode == http.StatusNotFound && (r.method == http.MethodHead || failure.Code == "NoSuchKey") {
		return nil, ErrNotFound
	}
	return nil, failure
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
	repeatable, next := bodies(r.body)
	open := func() io.ReadCloser { return io.NopCloser(progressReader{verified(r.object, next()), progress}) }
	req.Body, req.ContentLength = open(), r.object.Size
	if repeatable {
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
	n, err := p.source.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = finalError{err} // the connection is not at fault
	}
	return n, err
}

// s3Response is the body of a response. A read fails if the service sends nothing for s3Timeout.
type s3Response struct {
	length  int64
	etag    string
	body    io.ReadCloser
	timeout time.Duration
	stall   *time.Timer
	cancel  context.CancelCauseFunc
}

func (r *s3Response) Read(b []byte) (int, error) {
	r.stall.Reset(r.timeout)
	defer r.stall.Stop()
	n, err := r.body.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = connectionError{err}
	}
	return n, err
}

func (r *s3Response) Close() error {
	defer r.cancel(nil)
	r.stall.Stop()
	return r.body.Close()
}
