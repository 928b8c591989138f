package dispatch

import (
	"context"

	"go.opentelemetry.io/otel/trace"

	"catbird/cluster/transport"
	"catbird/conversation"
)

// Epoch returns the conversation's current epoch to a member: from memory if an actor
// serves the conversation, here or on another node, and otherwise from the database.
func (d *Dispatcher) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	usesActor := d.UsesActor(convo)
	d.countPath(ctx, conversation.OpGetEpoch, convo, usesActor)
	if !usesActor {
		return d.storedEpoch(ctx, convo, caller)
	}
	if epoch, member, ok := d.actors.Epoch(convo, caller); ok {
		return epochFor(member, epoch)
	}
	owner, ok := d.likelyOwner(convo)
	if !ok || d.actors.Has(convo) {
		return d.localEpoch(ctx, convo, caller)
	}
	resp, err := d.call(ctx, owner, conversation.OpGetEpoch, transport.Request{Convo: convo, Caller: caller})
	switch {
	case err == nil && resp.Status == transport.Served:
		return resp.Epoch, nil
	case err == nil && resp.Status == transport.Refused && resp.Refusal.Code == conversation.NotMember:
		return 0, resp.Refusal
	}
	d.owners.remove(convo)
	return d.storedEpoch(ctx, convo, caller)
}

// localEpoch loads the conversation, if this node may, and returns its epoch.
func (d *Dispatcher) localEpoch(ctx context.Context, convo, caller string) (int64, error) {
	if d.UsesActor(convo) && !d.cfg.Cluster.Draining() {
		spanCtx, span := d.span(ctx, spanActor, trace.SpanKindInternal, conversation.OpGetEpoch, convo)
		err := d.actors.Load(spanCtx, convo)
		endSpan(span, err)
		if epoch, member, ok := d.actors.Epoch(convo, caller); err == nil && ok {
			return epochFor(member, epoch)
		}
	}
	return d.storedEpoch(ctx, convo, caller)
}

// storedEpoch reads the epoch from the database.
func (d *Dispatcher) storedEpoch(ctx context.Context, convo, caller string) (int64, error) {
	ctx, span := d.span(ctx, spanDirect, trace.SpanKindInternal, conversation.OpGetEpoch, convo)
	epoch, err := d.cfg.Store.Epoch(ctx, convo, caller)
	endSpan(span, err)
	return epoch, err
}

func epochFor(member bool, epoch int64) (int64, error) {
	if !member {
		return 0, notMemberError()
	}
	return epoch, nil
}
