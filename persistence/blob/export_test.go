package blob

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"time"
)

// SetTimeout sets how long a request may make no progress.
func (s *S3) SetTimeout(d time.Duration) { s.timeout = d }

// EnableVersioning makes the bucket keep old versions.
func (s *S3) EnableVersioning(ctx context.Context) error {
	body := []byte(`<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Status>Enabled</Status></VersioningConfiguration>`)
	_, err := s.call(ctx, s3Request{
		method: http.MethodPut, url: s.internal, query: url.Values{"versioning": {""}}, object: describe("", body), body: bytes.NewReader(body),
	})
	return err
}

// CountVersions returns how many versions the bucket keeps under a prefix.
func (s *S3) CountVersions(ctx context.Context, prefix string) (int, error) {
	page, err := s.call(ctx, s3Request{method: http.MethodGet, url: s.internal, query: url.Values{"versions": {""}, "prefix": {prefix}}})
	return bytes.Count(page, []byte("<Version>")), err
}
