package router

import (
	"errors"
	"net/http"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// statusOf maps each error code of the API to its HTTP status.
var statusOf = map[conversation.Code]int{
	conversation.InvalidRequest:         http.StatusBadRequest,
	conversation.InvalidCursor:          http.StatusBadRequest,
	conversation.InvalidEpochRange:      http.StatusBadRequest,
	conversation.InvalidCipherSuite:     http.StatusBadRequest,
	conversation.InvalidKeyPackage:      http.StatusBadRequest,
	conversation.InvalidCommit:          http.StatusBadRequest,
	conversation.ExpirationTooFar:       http.StatusBadRequest,
	conversation.TooManyMembers:         http.StatusBadRequest,
	conversation.TooManyDids:            http.StatusBadRequest,
	conversation.TooManyKeyPackages:     http.StatusBadRequest,
	conversation.TooManyDevices:         http.StatusBadRequest,
	conversation.AuthenticationRequired: http.StatusUnauthorized,
	conversation.InvalidToken:           http.StatusUnauthorized,
	conversation.ExpiredToken:           http.StatusUnauthorized,
	conversation.ReplayDetected:         http.StatusUnauthorized,
	conversation.NotMember:              http.StatusForbidden,
	conversation.NotAuthorized:          http.StatusForbidden,
	conversation.ConvoNotFound:          http.StatusNotFound,
	conversation.WelcomeNotFound:        http.StatusNotFound,
	conversation.KeyPackageNotFound:     http.StatusNotFound,
	conversation.GroupInfoNotFound:      http.StatusNotFound,
	conversation.MethodNotFound:         http.StatusNotFound,
	conversation.EpochMismatch:          http.StatusConflict,
	conversation.AlreadyMember:          http.StatusConflict,
	conversation.TargetNotMember:        http.StatusConflict,
	conversation.ConvoAlreadyExists:     http.StatusConflict,
	conversation.ConvoReplaced:          http.StatusConflict,
	conversation.IdempotencyConflict:    http.StatusConflict,
	conversation.MessageTooLarge:        http.StatusRequestEntityTooLarge,
	conversation.RateLimitExceeded:      http.StatusTooManyRequests,
	conversation.KeyPackageLimit:        http.StatusTooManyRequests,
	conversation.MailboxFull:            http.StatusServiceUnavailable,
	conversation.Overloaded:             http.StatusServiceUnavailable,
	conversation.Unavailable:            http.StatusServiceUnavailable,
	conversation.Draining:               http.StatusServiceUnavailable,
	conversation.OutcomeUnknown:         http.StatusGatewayTimeout,
	conversation.InternalServerError:    http.StatusInternalServerError,
}

const (
	// statusClientGone is the status in logs and metrics of requests whose client
	// disconnected before the response.
	statusClientGone = 499
	// retryAfter is the Retry-After of responses with status 503.
	retryAfter = time.Second
)

var (
	errPanic    = errors.New("panic")
	errInternal = conversation.NewError(conversation.InternalServerError, "internal error; the server's log has details under this request id")
)

// errorBody is the body of every error response.
type errorBody struct {
	Error   conversation.Code `json:"error"`
	Message string            `json:"message"`
}

// mismatchBody is the body of an EpochMismatch.
type mismatchBody struct {
	errorBody
	missedCommits
}

// missedCommits is added to an EpochMismatch, so that the client can catch up without
// another request.
type missedCommits struct {
	CurrentEpoch int64        `json:"currentEpoch"`
	Commits      []commitView `json:"commits"`
	More         bool         `json:"more,omitempty"`
}

// respondError responds with err, counts it and logs internal errors. It is the only
// place that writes error responses.
func (rt *Router) respondError(r *request, err error) {
	e := hideInternal(persistence.ClassifyError(err, r.mayHaveWritten))
	status := statusOf[e.Code]
	r.err, r.code, r.status = err, e.Code, status
	if r.http.Context().Err() != nil && !errors.Is(err, errPanic) {
		r.status = statusClientGone
	} else if e == errInternal && !errors.Is(err, errPanic) { // a panic is logged with its stack
		rt.log.Error("request failed", "request_id", r.tracing.id, "op", r.endpoint.op, "error", err)
	}
	rt.metrics.errors[e.Code].Inc()
	if r.written {
		return
	}
	h := r.writer.Header()
	if e.Code == conversation.KeyPackageLimit {
		h.Set("Retry-After", seconds(conversation.KeyPackageWindow))
	}
	switch status {
	case http.StatusServiceUnavailable:
		h.Set("Retry-After", seconds(retryAfter))
	case http.StatusUnauthorized:
		h["Www-Authenticate"] = bearerChallenge
	case http.StatusRequestEntityTooLarge:
		h["Connection"] = connectionClose // so that net/http does not read the rest of the body
	}
	var body any = errorBody{e.Code, e.Message}
	if r.missed != nil {
		body = mismatchBody{errorBody{e.Code, e.Message}, *r.missed}
	}
	if err := r.respond(status, body); err != nil {
		panic("router: " + err.Error()) // impossible: the struct has only plain fields
	}
}

// hideInternal replaces unexpected and internal errors, whose messages must not reach clients.
func hideInternal(e *conversation.Error) *conversation.Error {
	if e == nil || statusOf[e.Code] == 0 || e.Code == conversation.InternalServerError {
		return errInternal
	}
	return e
}
