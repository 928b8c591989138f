package router

import (
	"errors"
	"net/http"
	"time"

	"catbird/conversation"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

const (
	// statusClientGone is the status in logs and metrics of requests whose client
	// disconnected before the response.
	statusClientGone = 499
	// retryAfter is the Retry-After of responses with status 503.
	retryAfter = time.Second
)

var errPanic = errors.New("panic")

// errorBody is the body of every error response.
type errorBody struct {
	Error   conversation.Code `json:"error"`
	Message string            `json:"message"`
	Reason  string            `json:"reason,omitempty"`
	// ErasedAt lets a removed device tell whether it has ended with its account.
	ErasedAt *xrpc.Time `json:"erasedAt,omitempty"`
	// Contact is whom an account should ask that a private service has not allowed.
	Contact string `json:"contact,omitempty"`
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
	status, e := xrpc.ErrorResponse(err, r.mayHaveWritten)
	r.err, r.code, r.status = err, e.Code, status
	if r.http.Context().Err() != nil && !errors.Is(err, errPanic) {
		r.status = statusClientGone
	} else if status == http.StatusInternalServerError && !errors.Is(err, errPanic) { // a panic is logged with its stack
		rt.log.Error("request failed", "request_id", r.tracing.id, "op", r.endpoint.op, "convo", r.convo, "error", err)
	}
	rt.metrics.errors[e.Code].Inc()
	if r.written {
		return
	}
	h := r.writer.Header()
	if e.Code == conversation.KeyPackageLimit {
		h.Set("Retry-After", seconds(conversation.KeyPackageWindow))
	}
	if e.Code == conversation.InvitationLimit {
		h.Set("Retry-After", seconds(conversation.InvitationWindow))
	}
	if e.RetryAfter > 0 {
		h.Set("Retry-After", seconds(e.RetryAfter))
	}
	switch status {
	case http.StatusServiceUnavailable:
		h.Set("Retry-After", seconds(retryAfter))
	case http.StatusUnauthorized:
		h["Www-Authenticate"] = bearerChallenge
	case http.StatusRequestEntityTooLarge:
		h["Connection"] = connectionClose // so that net/http does not read the rest of the body
	}
	plain := errorBody{Error: e.Code, Message: e.Message, Reason: e.Reason}
	if removed, ok := errors.AsType[*auth.RemovedError](err); ok {
		plain.ErasedAt = viewErasure(removed.ErasedAt)
	}
	if rt.config.Gate.IsUnlisted(err) {
		plain.Contact = rt.config.Gate.Contact()
	}
	var body any = plain
	if r.missed != nil {
		body = mismatchBody{errorBody{Error: e.Code, Message: e.Message}, *r.missed}
	}
	if err := r.respond(status, body); err != nil {
		panic("router: " + err.Error()) // impossible: the struct has only plain fields
	}
}
