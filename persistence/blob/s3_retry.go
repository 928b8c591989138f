package blob

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v7"

	"catbird/internal/ctxwait"
)

const (
	// The pauses between s3Attempts double, and add up to about three seconds.
	s3Attempts   = 6
	s3FirstPause = 100 * time.Millisecond
	// s3Stalls is how many of the attempts may each take s3Timeout.
	s3Stalls = 3
)

// temporaryCodes ask for a retry, although they can come with status 200, 400 or 409.
var temporaryCodes = []string{
	"RequestTimeout", "RequestTimeoutException", "IncompleteBody", "BadDigest", "InternalError", "ServiceUnavailable",
	"SlowDown", "Throttling", "ThrottlingException", "RequestLimitExceeded", "OperationAborted", "ConditionalRequestConflict",
}

// connectionError is a failure to send a request or to receive its response.
type connectionError struct{ error }

func (e connectionError) Unwrap() error { return e.error }

// finalError is not retried, so that nested retries do not multiply.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

func isTemporary(err error) bool {
	if errors.As(err, new(finalError)) || errors.As(err, new(*tls.CertificateVerificationError)) {
		return false
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && lookup.IsNotFound {
		return false
	}
	if e, ok := errors.AsType[*ResponseError](err); ok {
		return e.Status == http.StatusRequestTimeout || e.Status == http.StatusTooManyRequests ||
			e.Status >= http.StatusInternalServerError && e.Status != http.StatusNotImplemented || slices.Contains(temporaryCodes, e.Code)
	}
	return errors.As(err, new(connectionError))
}

// Retry repeats f while a bucket is overloaded, or its connection breaks or stalls. [S3] does that itself, except for
// a body that it cannot read again and for a download that has begun, so f should open those anew.
func Retry(ctx context.Context, f func() error) error {
	pauses := backoff.NewExponentialBackOff()
	pauses.InitialInterval, pauses.Multiplier = s3FirstPause, 2
	for attempt, stalls := 1, 0; ; attempt++ {
		err := f()
		if !isTemporary(err) {
			return err
		}
		if errors.Is(err, errStalled) {
			stalls++
		}
		if attempt == s3Attempts || stalls == s3Stalls || !ctxwait.Sleep(ctx, pauses.NextBackOff()) {
			return finalError{err}
		}
	}
}
