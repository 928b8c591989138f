package dispatch

import (
	"context"
	"errors"
	"log/slog"

	"go.opentelemetry.io/otel/trace"

	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/internal/stage"
	"catbird/persistence"
)

// Serve handles a request from another node. It responds without retries: it runs the
// request, or names the owner, or reports that the conversation is moving. It never
// calls a third node. A node whose session is not trusted serves nothing: the caller
// finds the owner in the database.
func (d *Dispatcher) Serve(ctx context.Context, r transport.Request) transport.Response {
	ctx, span := d.serveSpan(ctx, &r)
	resp := d.serve(ctx, r)
	endSpanWithResponse(span, &resp)
	return resp
}

func (d *Dispatcher) serve(ctx context.Context, r transport.Request) transport.Response {
	switch {
	case len(r.Offer) > 0:
		return transport.Response{Status: transport.Served, Accepted: d.FilterOffered(r.Offer)}
	case len(r.Preload) > 0:
		d.Preload(ctx, r.Preload)
		return transport.Response{Status: transport.Served}
	}
	if !d.cfg.Trusted() || d.cfg.Session() == "" {
		return transport.Response{Status: transport.NotOwner}
	}
	if convo := r.ConvoID(); !r.MustServe && !d.actors.Has(convo) {
		if _, self, ok := d.cfg.Cluster.Owner(convo); ok && !self || d.cfg.Cluster.Draining() {
			return transport.Response{Status: transport.NotOwner}
		}
	}
	var result conversation.Result
	var epoch int64
	var err error
	if r.Change == nil {
		epoch, err = d.localEpoch(ctx, r.Convo, r.Caller)
	} else {
		change := *r.Change
		result, err = d.executeLocal(ctx, &change, &loggedPaths{})
	}
	if errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown) { // the response has no details
		d.logRequest(ctx, slog.LevelInfo, "request of another node failed", slog.String("convo", r.ConvoID()), slog.Any("error", err))
	}
	resp, unknown := responseFor(err)
	resp.Result, resp.Epoch = result, epoch
	switch {
	case unknown:
		return transport.Response{Status: transport.Refused, Refusal: errOutcomeUnknown}
	case resp.Status != transport.Refused:
		return resp
	case resp.Refusal == nil && ctx.Err() != nil: // the caller is no longer waiting
		resp.Status = transport.Moving
	case resp.Refusal == nil:
		d.logRequest(ctx, slog.LevelError, "request of another node failed", slog.String("convo", r.ConvoID()), slog.Any("error", err))
		resp.Refusal = conversation.NewError(conversation.InternalServerError, "the request failed")
	case resp.Refusal.Code == conversation.Unavailable && !d.cfg.Trusted():
		return transport.Response{Status: transport.NotOwner}
	}
	return resp
}

// TryEpoch returns the response to an epoch query if it can be served from memory. It does not
// block.
func (d *Dispatcher) TryEpoch(convo, caller string) (r transport.Response, ok bool) {
	epoch, member, ok := d.actors.Epoch(convo, caller)
	if ok && !member {
		return transport.Response{Status: transport.Refused, Refusal: notMemberError()}, true
	}
	return transport.Response{Status: transport.Served, Epoch: epoch}, ok
}

// call sends a request about a conversation to another node, with the id and the trace
// of the client's request.
func (d *Dispatcher) call(ctx context.Context, node persistence.Owner, op conversation.Op, r transport.Request) (transport.Response, error) {
	ctx, span := d.span(ctx, spanCall, trace.SpanKindClient, op, r.ConvoID())
	if d.cfg.RequestContext != nil {
		r.RequestID, r.Traceparent = d.cfg.RequestContext(ctx)
	}
	stage.Enter(ctx, stage.Peer)
	defer stage.Enter(ctx, stage.Store)
	resp, err := d.cfg.Peers.Call(ctx, node.Node, node.Address, r)
	endCallSpan(span, node.Node, &resp, err)
	return resp, err
}
