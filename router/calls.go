package router

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync"

	"catbird/conversation"
	"catbird/events"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

// call is a request that a client sends in a frame of its subscription. It has the name and the input of a method. A
// call runs the same handler as a request over HTTP, after the same checks. Only the token is not verified again,
// because the subscription ends with its session.
type call struct {
	ID      *int64     `json:"id"`
	Method  string     `json:"method" xrpc:"required"`
	ConvoID string     `json:"convoId" xrpc:"required"`
	Seq     *int64     `json:"seq"`
	Payload xrpc.Bytes `json:"payload"`
}

var callDecoder = xrpc.NewBodyDecoder[call]()

func (rt *Router) callUpdateRead(r *request, in *call) error {
	if in.Seq == nil {
		return conversation.NewError(conversation.InvalidRequest, "seq: is required")
	}
	_, err := rt.updateRead(r, &updateReadInput{in.ConvoID, *in.Seq})
	return err
}

func (rt *Router) callSendEphemeral(r *request, in *call) error {
	if in.Payload == nil {
		return conversation.NewError(conversation.InvalidRequest, "payload: is required")
	}
	_, err := rt.sendEphemeral(r, &sendEphemeralInput{in.ConvoID, in.Payload})
	return err
}

// callablesOf returns the endpoints that take calls, by name.
func callablesOf(table []endpoint) map[string]*endpoint {
	callables := map[string]*endpoint{}
	for i := range table {
		if table[i].serveCall != nil {
			callables[table[i].name] = &table[i]
		}
	}
	return callables
}

// startCall reads a call, and runs it in a goroutine of running if the limits allow it. It returns an error
// only if the connection has failed.
func (rt *Router) startCall(s *events.Subscription, caller auth.Caller, frame io.Reader, running *sync.WaitGroup) error {
	text := buffers.Get().(*bytes.Buffer)
	defer putBuffer(text)
	if _, err := text.ReadFrom(frame); err != nil {
		return err
	}
	in := &call{}
	invalid := callDecoder.Decode(text.Bytes(), in)
	r := &request{endpoint: &unknownEndpoint, caller: caller.DID, device: caller.Device, isCall: true, start: rt.config.Clock()}
	if method := rt.callables[in.Method]; method != nil {
		r.endpoint = method
	} else if invalid == nil {
		invalid = conversation.NewError(conversation.MethodNotFound, "this method cannot be called over a subscription")
	}
	// The call has its own context, so that a read mark is stored and published even if the client disconnects right
	// after sending it.
	c, ctx := s.BeginCall(persistence.Patient(context.Background()))
	err := rt.admitCall(r, limitKey(caller, r.endpoint))
	if err == nil {
		err = invalid
	}
	if err != nil {
		rt.endCall(r, c, in.ID, err)
		return nil
	}
	running.Go(func() { rt.endCall(r, c, in.ID, rt.runCall(ctx, r, in)) })
	return nil
}

// admitCall is the part of admit that follows the authentication. It never blocks.
func (rt *Router) admitCall(r *request, account string) error {
	if err := rt.shed(r.class()); err != nil {
		return err
	}
	if rt.accountLimiter != nil {
		if quota := rt.accountLimiter.Take(account); !quota.OK {
			return rateLimitError(quota)
		}
	}
	if err := rt.config.Gate.Check(r.caller); err != nil {
		return err
	}
	return rt.inFlight.acquire(r, account)
}

func (rt *Router) runCall(ctx context.Context, r *request, in *call) (err error) {
	r.ctx, r.cancel = context.WithTimeout(ctx, rt.config.RequestTimeout)
	defer r.cancel()
	defer func() {
		if p := recover(); p != nil {
			rt.log.Error("request panicked", "op", r.endpoint.op, "panic", p, "stack", string(debug.Stack()))
			err = errPanic
		}
	}()
	r.mayHaveWritten = true
	return r.endpoint.serveCall(rt, r, in)
}

// endCall records a call in the metrics and the log, and sends its result if it has an id.
func (rt *Router) endCall(r *request, c *events.Call, id *int64, err error) {
	rt.inFlight.release(r)
	outcome, level, duration := events.Outcome{Status: http.StatusOK}, slog.LevelDebug, rt.config.Clock().Sub(r.start)
	if duration >= slowRequest {
		level = slog.LevelInfo
	}
	if err != nil {
		outcome.Status, outcome.Err = xrpc.ErrorResponse(err, r.mayHaveWritten)
		rt.metrics.errors[outcome.Err.Code].Inc()
		if outcome.Status == http.StatusInternalServerError && !errors.Is(err, errPanic) {
			level = slog.LevelError
		} else if r.mayHaveWritten { // calls that were not admitted stay at the debug level, because nothing limits their number
			level = slog.LevelInfo
		}
	}
	op := r.endpoint.op
	rt.metrics.calls[op].Inc()
	rt.metrics.endpoints[op].count(outcome.Status)
	rt.countTraffic(r, err, duration)
	if rt.log.Enabled(context.Background(), level) {
		rt.log.Log(context.Background(), level, "call", "op", op, "did", r.caller, "convo", r.convo,
			"status", outcome.Status, "request_duration", duration.Seconds(), "error", err)
	}
	if id == nil {
		c.End(nil)
		return
	}
	outcome.ID = *id
	c.End(&outcome)
}

func viewResult(name eventType, o *events.Outcome) resultEvent {
	view := resultEvent{Type: name, ID: o.ID, Status: int64(o.Status)}
	if o.Err != nil {
		view.Error, view.Detail = string(o.Err.Code), o.Err.Message
	}
	return view
}
