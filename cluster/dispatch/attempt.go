package dispatch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/trace"

	"catbird/actor"
	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/internal/ctxwait"
	"catbird/internal/stage"
	"catbird/persistence"
)

const (
	// The pause between two tries starts at firstPause and doubles up to maxPause.
	firstPause = 2 * time.Millisecond
	maxPause   = 100 * time.Millisecond
	// unknownRetries is how many times a change is resent to determine its outcome.
	unknownRetries = 2
	// unreachableAfter is how long a live owner must be unreachable before this node
	// requests the release through the database. A node that has just restarted is
	// unreachable for about a second.
	unreachableAfter = 1500 * time.Millisecond
)

// errRedirected means that the next try goes to another node, without a pause.
var errRedirected = errors.New("redirected")

// attempt executes one request of a client, with as many tries as it needs.
type attempt struct {
	d      *Dispatcher
	r      conversation.Request
	pause  time.Duration
	logged loggedPaths

	unknown         bool // the change may have been stored
	unknownOutcomes int  // tries with an unknown outcome
	moving          bool // the conversation was moving between nodes

	owner      *persistence.Owner // call this node next
	runLocally bool               // run the next try on this node, even if the ring names another
	redirects  int                // from one node to another

	// unreachable is the address of the node that could not be reached, or its session
	// if it has no address.
	unreachable      string
	unreachableSince time.Time
	unsupported      string // the node that does not support the request
	releaseRequested string // the session that was asked to release the conversation
}

// Execute executes r through the conversation's actor, on another node, or directly on
// the database. It retries while the conversation is moving, until ctx is done.
//
// Errors for the client are of type *conversation.Error, with the code OutcomeUnknown if the change
// may have been stored. If ctx is done and nothing was stored, the error may be context.Cause(ctx).
// Any other error is unexpected.
func (d *Dispatcher) Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
	a := attempt{d: d, r: *r, pause: firstPause}
	for {
		var res conversation.Result
		var err error
		if owner, claimed, remote := a.nextOwner(); remote {
			res, err = a.executeRemote(ctx, owner, claimed)
		} else {
			r := a.r // a copy, because an actor may still read it after the try is abandoned
			res, err = d.executeLocal(ctx, &r, &a.logged)
		}
		if err == nil {
			if d.log.Enabled(ctx, slog.LevelDebug) {
				d.logRequest(ctx, slog.LevelDebug, declarationOf(r.Command).LogLine(res),
					slog.String("convo", r.Convo), slog.Int64("epoch", res.Epoch), slog.Int64("seq", res.Seq))
			}
			return res, nil
		}
		wait, final := a.handleError(ctx, err)
		if final != nil {
			return conversation.Result{}, withCause(final, err)
		}
		if wait {
			stage.Enter(ctx, stage.Handoff)
			ctxwait.Sleep(ctx, a.pause)
			a.pause = min(2*a.pause, maxPause)
		}
		if ctx.Err() != nil {
			return conversation.Result{}, withCause(a.contextError(ctx), err)
		}
	}
}

// nextOwner returns the node for the next try. remote is false for this node. claimed is true
// if a claim or a lease names the owner, and false if it is only the likely one.
func (a *attempt) nextOwner() (owner persistence.Owner, claimed, remote bool) {
	named, runLocally := a.owner, a.runLocally
	a.owner, a.runLocally = nil, false
	if named != nil {
		return *named, true, true
	}
	if !runLocally && a.d.UsesActor(a.r.Convo) && !a.d.actors.Has(a.r.Convo) {
		owner, remote = a.d.likelyOwner(a.r.Convo)
	}
	return owner, false, remote
}

// handleError decides what to do after a failed try. If final is not nil, it is the error for the
// client. Otherwise the request is retried, after a pause if wait is true.
func (a *attempt) handleError(ctx context.Context, err error) (wait bool, final error) {
	if errors.Is(err, errRedirected) {
		return false, nil
	}
	resp, unknown := responseFor(err)
	if unknown {
		a.unknown, a.r.Retry = true, true
		a.d.metrics.unknown.Inc()
		if ctx.Err() != nil || a.unknownOutcomes >= unknownRetries && resp.Status == transport.Refused {
			return false, errOutcomeUnknown
		}
		a.unknownOutcomes++
	}
	switch {
	case resp.Status == transport.NotOwner:
		return a.followClaim(ctx, resp.Owner), nil
	case resp.Status == transport.Moving:
		a.moving = true
		return true, nil
	case unknown:
		return true, nil
	case resp.Refusal == nil && ctx.Err() != nil:
		return false, a.safeError(context.Cause(ctx))
	case resp.Refusal == nil:
		return false, a.safeError(err)
	case resp.Refusal.Code == conversation.MailboxFull && a.moving: // the new owner is still processing retries
		return true, nil
	}
	return false, a.safeError(resp.Refusal)
}

// safeError returns the error that the client may get. If an earlier try may have
// stored the change, every error becomes OutcomeUnknown, except a refusal that can never become a
// success.
func (a *attempt) safeError(err error) error {
	var refusal *conversation.Error
	if !a.unknown || errors.As(err, &refusal) && refusal.Final() {
		return err
	}
	return errOutcomeUnknown
}

// contextError returns the error for a request whose context expired or was canceled between two tries.
func (a *attempt) contextError(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, context.Canceled) {
		return a.safeError(cause)
	}
	return a.safeError(conversation.NewError(conversation.Unavailable, "the conversation is moving between servers; try again"))
}

// executeRemote sends the request to another node. If claimed is true, a claim or a lease names
// that node as the owner. It must then serve the request even if its own ring names
// another node, unless another node has claimed the conversation in the meantime.
func (a *attempt) executeRemote(ctx context.Context, owner persistence.Owner, claimed bool) (conversation.Result, error) {
	start := time.Now()
	r := a.r
	resp, err := a.d.call(ctx, owner, r.Command.Op(), transport.Request{Change: &r, MustServe: claimed})
	switch {
	case errors.Is(err, persistence.ErrOutcomeUnknown):
		return conversation.Result{}, err
	case errors.Is(err, transport.ErrBusy): // the node is alive and still owns the conversation
		return conversation.Result{}, conversation.NewError(conversation.Overloaded, "the node that serves this conversation has too many requests waiting")
	case errors.Is(err, transport.ErrUnsupported):
		a.unsupported, a.runLocally = owner.Node, true
		if claimed {
			return conversation.Result{}, &persistence.OwnedElsewhereError{Owner: owner}
		}
		return conversation.Result{}, errRedirected
	case err != nil: // the database decides whether that node owns the conversation
		a.d.owners.remove(r.Convo)
		a.runLocally = true
		if a.unreachable != owner.Address {
			a.unreachable, a.unreachableSince = owner.Address, start
		}
		return conversation.Result{}, errRedirected
	}
	switch resp.Status {
	case transport.Served:
		if claimed {
			a.d.owners.add(r.Convo, owner)
		}
		return resp.Result, nil
	case transport.Refused:
		if resp.Refusal.Code == conversation.OutcomeUnknown {
			return conversation.Result{}, fmt.Errorf("%w: %w", persistence.ErrOutcomeUnknown, resp.Refusal)
		}
		return conversation.Result{}, resp.Refusal
	case transport.Moving:
		return conversation.Result{}, actor.ErrMoving
	default:
		return conversation.Result{}, a.redirect(owner, resp.Owner, claimed)
	}
}

// redirect sends the next try to the owner that another node has named. If that node names
// none, the request runs here, so that two rings that disagree do not send it back and
// forth.
func (a *attempt) redirect(from, to persistence.Owner, claimed bool) error {
	a.d.owners.remove(a.r.Convo)
	if claimed {
		a.d.cfg.Cluster.Invalidate(a.r.Convo, from.Session)
	}
	if to.Node == "" || to.Session == from.Session {
		a.runLocally = true
		if claimed { // its claim is being released
			return actor.ErrMoving
		}
		return errRedirected
	}
	if to.Session == a.d.cfg.Session() {
		a.runLocally = true
		return errRedirected
	}
	a.owner = &to
	a.redirects++
	if a.redirects > 2 {
		return actor.ErrMoving
	}
	return errRedirected
}

// followClaim sends the next try to the owner that the database has named. If the owner is alive but
// cannot be reached, or does not support the request, followClaim requests the release through the
// database. It returns whether to wait before the next try.
func (a *attempt) followClaim(ctx context.Context, owner persistence.Owner) (wait bool) {
	if a.unsupported != "" && a.unsupported == owner.Node { // waiting for the owner would not help
		a.runLocally = true
		a.requestRelease(ctx, owner)
		return true
	}
	callable := owner.Address != "" && a.d.cfg.Peers != nil
	if callable && a.unreachable != owner.Address {
		a.owner = &owner
		return false
	}
	if !callable && a.unreachable != owner.Session {
		a.unreachable, a.unreachableSince = owner.Session, time.Now()
	}
	alive := a.d.cfg.Renewed(owner.Session, a.unreachableSince) // if not, its session expires soon
	switch {
	case alive && (!callable || time.Since(a.unreachableSince) >= unreachableAfter):
		a.runLocally = true
		a.requestRelease(ctx, owner)
	case callable:
		a.owner = &owner
	default:
		a.runLocally = true
	}
	return true
}

// requestRelease asks the owner through the database to release the conversation, once.
func (a *attempt) requestRelease(ctx context.Context, owner persistence.Owner) {
	if a.releaseRequested == owner.Session {
		return
	}
	a.releaseRequested = owner.Session
	a.d.bypass.add(a.r.Convo)
	a.d.metrics.releaseRequests.WithLabelValues("asked").Inc()
	if err := a.d.cfg.Store.RequestRelease(ctx, owner.Session, a.r.Convo); err != nil {
		a.d.logRequest(ctx, slog.LevelWarn, "could not request the release of a conversation",
			slog.String("convo", a.r.Convo), slog.String("owner", owner.Node), slog.Any("error", err))
	}
}

// executeLocal runs r once on this node, through the conversation's actor or directly on the
// database.
func (d *Dispatcher) executeLocal(ctx context.Context, r *conversation.Request, logged *loggedPaths) (conversation.Result, error) {
	// A node that is leaving loads no more conversations.
	usesActor := d.UsesActor(r.Convo) && (!d.cfg.Cluster.Draining() || d.actors.Has(r.Convo))
	if !usesActor {
		if res, err := d.executeDirect(ctx, r, logged); !errors.Is(err, errClaimedHere) {
			return res, err
		}
	} else if !logged.actor {
		logged.actor = true
		d.countPath(ctx, r.Command.Op(), r.Convo, true)
	}
	if d.log.Enabled(ctx, slog.LevelDebug) {
		d.logRequest(ctx, slog.LevelDebug, "Sending "+declarationOf(r.Command).Name+" message to actor", slog.String("convo", r.Convo))
	}
	spanCtx, span := d.span(ctx, spanActor, trace.SpanKindInternal, r.Command.Op(), r.Convo)
	stage.Enter(ctx, stage.Actor)
	res, err := d.actors.Execute(spanCtx, r)
	endSpan(span, err)
	if usesActor && errors.Is(err, actor.ErrClosed) {
		return d.executeDirect(ctx, r, logged)
	}
	return res, err
}

// errClaimedHere means that this node still has the claim of a conversation that should be served
// directly.
var errClaimedHere = fmt.Errorf("%w: this node still has its claim", actor.ErrMoving)

// executeDirect runs r in one transaction, without an actor.
func (d *Dispatcher) executeDirect(ctx context.Context, r *conversation.Request, logged *loggedPaths) (conversation.Result, error) {
	if !logged.direct {
		logged.direct = true
		d.countPath(ctx, r.Command.Op(), r.Convo, false)
	}
	env := conversation.Env{Now: time.Now().UTC().Truncate(time.Microsecond), Policy: d.cfg.Policy}
	ctx, span := d.span(ctx, spanDirect, trace.SpanKindInternal, r.Command.Op(), r.Convo)
	stage.Enter(ctx, stage.Store)
	res, err := d.cfg.Store.ExecuteDirect(ctx, r, env)
	endSpan(span, err)
	var elsewhere *persistence.OwnedElsewhereError
	if errors.As(err, &elsewhere) && elsewhere.Owner.Session == d.cfg.Session() {
		err = errClaimedHere
	}
	return res, err
}
