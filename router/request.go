package router

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"catbird/conversation"
	"catbird/router/auth"
)

// request is the state of one request while it is served. Only the goroutine that
// serves the request uses it.
type request struct {
	ctx      context.Context // derived from tracing; canceled at the deadline or when the client disconnects
	cancel   context.CancelFunc
	endpoint *endpoint
	http     *http.Request
	writer   http.ResponseWriter
	tracing  requestContext // the request's id and span
	start    time.Time

	token          string // the bearer token
	caller         string // the DID that the token authenticates; "" before that
	device         string // the device whose key has signed the token or started its session; "" if none
	account        string // the account that the inFlight limits count the request for; "" if none
	unlisted       error  // the gate's refusal of a createSession that may have a link
	convo          string // the conversation, once it is known
	bodyRead       bool   // the body was received, or failed to arrive
	mayHaveWritten bool   // the endpoint may have changed something
	repeated       bool   // the client says that a restore has lost this invitation
	isCall         bool   // it arrived over a subscription, so it has no http and no writer
	isChange       bool   // it was passed to the dispatcher
	byActor        bool   // an actor served its conversation then
	reading        bool   // it runs as a largeRead
	reserved       int64  // bytes reserved in inFlight

	owner   [1]string         // the value of HeaderOwner, kept here to save an allocation
	status  int               // HTTP status; statusClientGone if the client disconnected
	written bool              // the response has been written
	err     error             // the error that the response reports
	code    conversation.Code // the error's code in the response
	missed  *missedCommits    // only with EpochMismatch
}

// setTimeout sets the request's deadline, counted from now.
func (r *request) setTimeout(timeout time.Duration) {
	if r.cancel != nil {
		r.cancel()
	}
	r.ctx, r.cancel = context.WithTimeout(&r.tracing, timeout)
}

// admit authenticates the caller, then applies the account's rate limit and the limits on
// requests in flight. Requests without a valid token count toward the rate limit of their
// address instead, and do not count as in flight.
func (rt *Router) admit(r *request) error {
	if r.endpoint.has(noToken) {
		return rt.limitAddress(r, nil)
	}
	err := rt.shed(r.class()) // verifying a token may need the database
	if err != nil {
		return err
	}
	if r.token, err = bearerToken(r.http.Header); err != nil {
		return rt.limitAddress(r, err)
	}
	ctx := r.ctx
	if rt.addressLimiter.exhausted(rt.config.originOf(r.http)) {
		ctx = auth.CachedKeysOnly(ctx)
	}
	// An account over its rate limit is rejected before its token is recorded as used, so
	// that it cannot fill that record.
	var checkRate func(auth.Caller) error
	if rt.accountLimiter != nil && !auth.IsAccessToken(r.token) {
		checkRate = func(caller auth.Caller) error {
			account := limitKey(caller, r.endpoint)
			if !rt.accountLimiter.Exhausted(account) {
				return nil
			}
			r.caller = caller.DID
			return rt.limitAccount(r, account)
		}
	}
	caller, err := rt.config.Verifier.Verify(ctx, r.token, r.endpoint.nsid, checkRate)
	switch {
	case err != nil && r.caller != "": // rejected by checkRate
		return err
	case err != nil && auth.IsAccessToken(r.token) && isNodeFailure(err): // or valid tokens would lock their address out
		return err
	case err != nil:
		return rt.limitAddress(r, err)
	}
	r.caller, r.device = caller.DID, caller.Device
	account := limitKey(caller, r.endpoint)
	if err := rt.limitAccount(r, account); err != nil {
		return err
	}
	if err := rt.checkGate(r); rt.mayHaveLink(r, err) {
		r.unlisted, account = err, allVisitors
	} else if err != nil {
		return err
	}
	return rt.inFlight.acquire(r, account)
}

// recheckToken refuses a token that any node has revoked. It must be called before the request changes anything.
func (rt *Router) recheckToken(r *request) error {
	err := rt.config.Verifier.Recheck(r.ctx, r.caller, r.token)
	if err == nil {
		err = rt.checkNotErasing(r)
	}
	if err != nil {
		r.mayHaveWritten = false
	}
	return err
}

// bearerToken returns the request's bearer token, "" if it has none. Browsers send it as a
// subprotocol when they open a WebSocket.
func bearerToken(h http.Header) (string, error) {
	values := h["Authorization"]
	switch {
	case len(values) == 0:
		return protocolToken(h), nil
	case len(values) > 1:
		return "", conversation.NewError(conversation.InvalidToken, "the request has several Authorization headers")
	}
	scheme, token, _ := strings.Cut(values[0], " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", conversation.NewError(conversation.AuthenticationRequired, "the request needs a bearer token")
	}
	return strings.TrimSpace(token), nil
}

// setConvo parses the id of the request's conversation and returns its normal form.
func (r *request) setConvo(convoID string) (convo string, err error) {
	r.convo, err = conversation.ParseConvoID(convoID)
	return r.convo, err
}

// finish recovers from a panic, then records the request in metrics, log and trace.
func (rt *Router) finish(r *request) {
	defer r.endSpan()
	if p := recover(); p != nil {
		if p == http.ErrAbortHandler {
			panic(p) // net/http closes the connection
		}
		rt.log.Error("request panicked", "request_id", r.tracing.id, "op", r.endpoint.op, "convo", r.convo, "panic", p, "stack", string(debug.Stack()))
		rt.respondError(r, errPanic)
	}
	duration := rt.config.Clock().Sub(r.start)
	rt.metrics.endpoints[r.endpoint.op].observe(r, duration)
	if r.isChange && rt.config.ObserveChange != nil {
		rt.config.ObserveChange(r.convo, r.byActor, duration, r.status >= http.StatusInternalServerError)
	}
	rt.countTraffic(r, r.err, duration)
	level := slog.LevelDebug
	if r.err != nil || duration >= slowRequest {
		level = slog.LevelInfo
	}
	if rt.log.Enabled(r.http.Context(), level) {
		rt.logRequest(r, level, duration)
	}
}

const (
	maxLoggedPath = 256
	// Successful requests that take at least slowRequest are logged at level info. Faster ones are
	// logged at level debug, because at thousands of requests per second logging would cost more
	// than serving them.
	slowRequest = time.Second
)

func (rt *Router) logRequest(r *request, level slog.Level, duration time.Duration) {
	path := r.http.URL.Path
	if len(path) > maxLoggedPath {
		path = path[:maxLoggedPath]
	}
	attrs := make([]slog.Attr, 0, 12)
	attrs = append(attrs,
		slog.String("method", r.http.Method), slog.String("path", path), slog.Int("status", r.status),
		slog.Float64("request_duration", duration.Seconds()), slog.String("request_id", r.tracing.id),
		slog.String("op", string(r.endpoint.op)), slog.String("did", r.caller))
	if r.convo != "" {
		attrs = append(attrs, slog.String("convo", r.convo))
	}
	if r.err != nil {
		attrs = append(attrs, slog.String("error", string(r.code)), slog.String("cause", fmt.Sprintf("%.1000s", r.err)))
	}
	if duration >= slowRequest {
		attrs = append(attrs, slog.String("slow_because", r.tracing.stages.Longest()))
	}
	if id := r.traceID(); id != "" {
		attrs = append(attrs, slog.String("trace_id", id))
	}
	rt.log.LogAttrs(r.http.Context(), level, "request", attrs...)
}
