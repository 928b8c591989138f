package blob

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	v4 "github.com/aws/smithy-go/aws-http-auth/v4"
)

const (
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
	// SessionToken belongs to a temporary access key.
	SessionToken string
	// Credentials, if it is not nil, replaces the access key. It is called for every signature.
	Credentials func(context.Context) (Credentials, error)
}

// Credentials sign requests.
type Credentials struct{ AccessKeyID, SecretAccessKey, SessionToken string }

// S3 is a [Store] in a bucket of an S3-compatible service.
type S3 struct {
	cfg              S3Config
	internal, public *url.URL // of the bucket
	signer           *sigv4.Signer
	client           *http.Client
	timeout          time.Duration            // s3Timeout, except in tests
	features         atomic.Pointer[Features] // nil until Probe has found them
}

var _ Store = (*S3)(nil)

// OpenS3 returns the store in a bucket, without connecting to it. Call Close to release it.
func OpenS3(cfg S3Config) (*S3, error) {
	cfg.Region = cmp.Or(cfg.Region, s3DefaultRegion)
	if cfg.Credentials == nil {
		key := Credentials{cfg.AccessKeyID, cfg.SecretAccessKey, cfg.SessionToken}
		cfg.Credentials = func(context.Context) (Credentials, error) { return key, nil }
	}
	internal, err := cfg.bucketURL(cfg.Endpoint)
	if err != nil {
		return nil, err
	}
	public, err := cfg.bucketURL(cmp.Or(cfg.PublicEndpoint, cfg.Endpoint))
	if err != nil {
		return nil, err
	}
	return &S3{
		cfg: cfg, internal: internal, public: public, timeout: s3Timeout,
		signer: sigv4.New(func(o *v4.SignerOptions) { o.HeaderRules, o.DisableDoublePathEscape = allHeaders{}, true }),
		client: &http.Client{
			Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: s3Connections, IdleConnTimeout: time.Minute, DisableCompression: true},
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

// SignPut implements [Store]. The signature covers the headers, so the service enforces those that it supports.
func (s *S3) SignPut(ctx context.Context, o Object, ttl time.Duration) (Request, error) {
	if err := checkKey(o.Key); err != nil {
		return Request{}, err
	}
	features := s.Features()
	if !features.Conditional {
		// The client must be able to repeat an upload whose response it has lost, so the repetition goes elsewhere.
		if _, err := s.Stat(ctx, o.Key); err == nil {
			o.Key = TempPrefix + o.Key
		} else if !errors.Is(err, ErrNotFound) {
			return Request{}, err
		}
	}
	headers := features.putHeaders(o)
	u, err := s.presign(ctx, putRequest(s.public, o, headers), ttl)
	return Request{URL: u, Headers: headers}, err
}

func putRequest(bucket *url.URL, o Object, headers map[string]string) s3Request {
	signed := http.Header{"Content-Length": {strconv.FormatInt(o.Size, 10)}} // browsers set it themselves
	for name, value := range headers {
		signed.Set(name, value)
	}
	return s3Request{method: http.MethodPut, url: bucket.JoinPath(o.Key), header: signed, object: o}
}

// SignGet implements [Store].
func (s *S3) SignGet(ctx context.Context, key string, ttl time.Duration) (string, error) {
	if err := checkKey(key); err != nil {
		return "", err
	}
	query := url.Values{"response-content-type": {contentType}, "response-content-disposition": {disposition}}
	return s.presign(ctx, s3Request{method: http.MethodGet, url: s.public.JoinPath(key), query: query}, ttl)
}

// Put implements [Store].
func (s *S3) Put(ctx context.Context, o Object, body io.Reader) error {
	found := s.features.Load()
	return s.put(ctx, o, body, Features{Checksum: found != nil && found.Checksum})
}

func (s *S3) put(ctx context.Context, o Object, body io.Reader, features Features) error {
	if err := checkKey(o.Key); err != nil {
		return err
	}
	r := putRequest(s.internal, o, features.putHeaders(o))
	r.body = body
	_, err := s.call(ctx, r)
	return err
}

// Open implements [Store].
func (s *S3) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	r, err := s.send(ctx, s3Request{method: http.MethodGet, url: s.internal.JoinPath(key)})
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Stat implements [Store].
func (s *S3) Stat(ctx context.Context, key string) (int64, error) {
	if err := checkKey(key); err != nil {
		return 0, err
	}
	r, err := s.send(ctx, s3Request{method: http.MethodHead, url: s.internal.JoinPath(key)})
	if err != nil {
		return 0, err
	}
	return r.length, r.Close()
}

// Delete implements [Store]. In a bucket with versioning, the service keeps the object as an old version.
func (s *S3) Delete(ctx context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	keys := []string{key}
	if !s.Features().Conditional && !strings.HasPrefix(key, TempPrefix) {
		keys = append(keys, TempPrefix+key) // see SignPut
	}
	for _, k := range keys {
		if _, err := s.call(ctx, s3Request{method: http.MethodDelete, url: s.internal.JoinPath(k)}); err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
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
	body, err := s.call(ctx, s3Request{method: http.MethodGet, url: s.internal, query: query})
	if err != nil {
		return page, err
	}
	if err := xml.Unmarshal(body, &page); err != nil {
		return page, fmt.Errorf("S3: the response is not a list of objects: %w", err)
	}
	return page, nil
}
