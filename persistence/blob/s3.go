package blob

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"
)

const (
	s3Timeout = 20 * time.Second
	// s3RequestTTL allows for a clock that differs from that of the service.
	s3RequestTTL    = 15 * time.Minute
	s3MaxResponse   = 8 << 20
	s3Connections   = 32
	s3DefaultRegion = "us-east-1"
)

// S3Config selects a bucket.
type S3Config struct {
	Bucket string
	// Endpoint is the origin of the service. The bucket's name replaces {bucket} in it, or else becomes the first
	// segment of the path. If Endpoint is empty, the service is Amazon S3.
	Endpoint string
	// PublicEndpoint is the origin in the URLs for clients. It defaults to Endpoint.
	PublicEndpoint string
	// Region defaults to us-east-1.
	Region          string
	AccessKeyID     string
	SecretAccessKey string
}

// S3 is a [Store] in a bucket of an S3-compatible service.
type S3 struct {
	cfg              S3Config
	internal, public *url.URL // of the bucket
	signer           *sigv4.Signer
	client           *http.Client
}

var _ Store = (*S3)(nil)

// OpenS3 returns the store in a bucket, without connecting to it. Call Close to release it.
func OpenS3(cfg S3Config) (*S3, error) {
	cfg.Region = cmp.Or(cfg.Region, s3DefaultRegion)
	internal, err := cfg.bucketURL(cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	public, err := cfg.bucketURL(cmp.Or(cfg.PublicEndpoint, cfg.Endpoint))
	if err != nil {
		return nil, err
	}
	return &S3{
		cfg: cfg, internal: internal, public: public,
		signer: sigv4.New(func(o *v4.SignerOptions) { o.HeaderRules, o.DisableDoublePathEscape = allHeaders{}, true }),
		client: &http.Client{
			Timeout:       s3Timeout,
			Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: s3Connections, IdleConnTimeout: time.Minute},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

func (c S3Config) bucketURL(endpoint string) (*url.URL, error) {
	if endpoint == "" {
		endpoint = "https://{bucket}.s3." + c.Region + ".amazonaws.com"
		if strings.Contains(c.Bucket, ".") { // Amazon's certificates do not cover such hosts
			endpoint = strings.Replace(endpoint, "{bucket}.", "", 1)
		}
	}
	if !strings.Contains(endpoint, "{bucket}") {
		endpoint = strings.TrimRight(endpoint, "/") + "/{bucket}"
	}
	u, err := url.Parse(strings.Replace(endpoint, "{bucket}", c.Bucket, 1))
	if err != nil || u.Host == "" || c.Bucket == "" {
		return nil, errors.New("blob: invalid bucket or endpoint")
	}
	// The host is signed, and browsers send it in lower case and without a default port.
	u.Host = strings.TrimSuffix(strings.ToLower(u.Host), map[string]string{"http": ":80", "https": ":443"}[u.Scheme])
	u.Path = cmp.Or(u.Path, "/")
	return u, nil
}

// Close closes idle connections.
func (s *S3) Close() { s.client.CloseIdleConnections() }

type allHeaders struct{}

func (allHeaders) IsSigned(string) bool { return true }

// presign returns a URL that allows one kind of request to u, with exactly these headers.
func (s *S3) presign(method string, u url.URL, query url.Values, header http.Header, ttl time.Duration) (string, error) {
	query.Set("X-Amz-Expires", strconv.Itoa(max(1, int(ttl/time.Second))))
	u.RawQuery = query.Encode()
	err := s.signer.SignRequest(&sigv4.SignRequestInput{
		Request:     &http.Request{Method: method, URL: &u, Header: header},
		Credentials: credentials.Credentials{AccessKeyID: s.cfg.AccessKeyID, SecretAccessKey: s.cfg.SecretAccessKey},
		Service:     "s3", Region: s.cfg.Region, SignatureType: v4.SignatureTypeQueryString,
	})
	return u.String(), err
}

// SignPut implements [Store]. The signature covers the headers, so the service enforces them.
func (s *S3) SignPut(_ context.Context, o Object, ttl time.Duration) (Request, error) {
	if err := checkKey(o.Key); err != nil {
		return Request{}, err
	}
	headers := map[string]string{
		"Content-Type": contentType, "Content-Disposition": disposition, "If-None-Match": "*",
		"X-Amz-Checksum-Sha256": base64.StdEncoding.EncodeToString(o.SHA256[:]),
	}
	signed := http.Header{"Content-Length": {strconv.FormatInt(o.Size, 10)}} // browsers set it themselves
	for name, value := range headers {
		signed.Set(name, value)
	}
	u, err := s.presign(http.MethodPut, *s.public.JoinPath(o.Key), url.Values{}, signed, ttl)
	return Request{URL: u, Headers: headers}, err
}

// SignGet implements [Store].
func (s *S3) SignGet(_ context.Context, key string, ttl time.Duration) (string, error) {
	if err := checkKey(key); err != nil {
		return "", err
	}
	query := url.Values{"response-content-type": {contentType}, "response-content-disposition": {disposition}}
	return s.presign(http.MethodGet, *s.public.JoinPath(key), query, http.Header{}, ttl)
}

// Stat implements [Store].
func (s *S3) Stat(ctx context.Context, key string) (int64, error) {
	if err := checkKey(key); err != nil {
		return 0, err
	}
	r, err := s.call(ctx, http.MethodHead, s.internal.JoinPath(key), url.Values{})
	return r.length, err
}

// Delete implements [Store].
func (s *S3) Delete(ctx context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	if _, err := s.call(ctx, http.MethodDelete, s.internal.JoinPath(key), url.Values{}); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// s3Page is a response of ListObjectsV2.
type s3Page struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	NextContinuationToken string
	Contents              []struct {
		Key          string
		Size         int64
		LastModified time.Time
	}
}

// List implements [Store]. It leaves out objects whose keys this package cannot have written.
func (s *S3) List(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for token := ""; ; {
			page, err := s.listPage(ctx, prefix, token)
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, o := range page.Contents {
				if checkKey(o.Key) == nil && !yield(Entry{Key: o.Key, Size: o.Size, Modified: o.LastModified}, nil) {
					return
				}
			}
			if token = page.NextContinuationToken; token == "" {
				return
			}
		}
	}
}

func (s *S3) listPage(ctx context.Context, prefix, token string) (page s3Page, err error) {
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}}
	if token != "" {
		query.Set("continuation-token", token)
	}
	r, err := s.call(ctx, http.MethodGet, s.internal, query)
	if err != nil {
		return page, err
	}
	if err := xml.Unmarshal(r.body, &page); err != nil {
		return page, fmt.Errorf("S3: the response is not a list of objects: %w", err)
	}
	return page, nil
}

type s3Response struct {
	length int64
	body   []byte
}

// call sends a request without a body. Its errors never contain the signed URL.
func (s *S3) call(ctx context.Context, method string, u *url.URL, query url.Values) (s3Response, error) {
	signed, err := s.presign(method, *u, query, http.Header{}, s3RequestTTL)
	if err != nil {
		return s3Response{}, err
	}
	req, err := http.NewRequestWithContext(ctx, method, signed, nil)
	if err != nil {
		return s3Response{}, fmt.Errorf("S3: %s: invalid request", method)
	}
	req.Header["Idempotency-Key"] = nil // lets net/http repeat a DELETE if an idle connection was closed
	resp, err := s.client.Do(req)
	if err != nil {
		return s3Response{}, fmt.Errorf("S3: %s: %w", method, errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }() // it was only read
	body, err := io.ReadAll(io.LimitReader(resp.Body, s3MaxResponse))
	if err != nil {
		return s3Response{}, fmt.Errorf("S3: %s: %w", method, err)
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		return s3Response{length: resp.ContentLength, body: body}, nil
	}
	var failure struct{ Code string }
	_ = xml.Unmarshal(body, &failure) // the response to HEAD has no body
	if resp.StatusCode == http.StatusNotFound && (method == http.MethodHead || failure.Code == "NoSuchKey") {
		return s3Response{}, ErrNotFound
	}
	return s3Response{}, fmt.Errorf("S3: %s: status %d, code %.64q", method, resp.StatusCode, failure.Code)
}
