package mutations

import (
	"context"
	"fmt"
	"sync"

	"catbird/conversation"
	"catbird/persistence"
)

// network connects the nodes to the database. A test injects faults into it; all
// other statements pass unchanged.
type network struct {
	store

	mu     sync.Mutex
	faults map[operation][]*fault // for the next statements of each kind
	lost   sync.WaitGroup         // statements whose reply was lost
}

type operation string

const (
	appendRows   operation = "append"
	releaseClaim operation = "release"
	writeDirect  operation = "direct"
)

// fault is what happens to one statement.
type fault struct {
	delay      <-chan struct{} // the statement reaches the database once this is closed; nil: immediately
	delayReply <-chan struct{} // the same for the reply
	// replyLost returns ErrOutcomeUnknown to the node immediately, but still executes the
	// statement.
	replyLost bool
	// refused fails this and all later statements of the kind with ErrUnavailable, without
	// executing them.
	refused bool

	sent     chan struct{} // closed when the node has sent the statement
	executed chan struct{} // closed when the database has executed it
}

// inject applies f to the next statement of a kind that has no fault yet.
func (n *network) inject(op operation, f fault) *fault {
	f.sent, f.executed = make(chan struct{}), make(chan struct{})
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults[op] = append(n.faults[op], &f)
	return &f
}

func (n *network) next(op operation) *fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.faults[op]) == 0 {
		return nil
	}
	f := n.faults[op][0]
	if !f.refused {
		n.faults[op] = n.faults[op][1:]
	}
	return f
}

// send sends a statement to the database.
func send[T any](ctx context.Context, n *network, op operation, execute func(context.Context) (T, error)) (T, error) {
	f := n.next(op)
	if f == nil {
		return execute(ctx)
	}
	var none T
	if f.refused {
		return none, fmt.Errorf("%s: %w", op, persistence.ErrUnavailable)
	}
	close(f.sent)
	deliver := func() (T, error) {
		wait(f.delay)
		reply, err := execute(context.WithoutCancel(ctx)) // a statement that was sent cannot be canceled
		close(f.executed)
		wait(f.delayReply)
		return reply, err
	}
	if f.replyLost {
		n.lost.Go(func() { _, _ = deliver() })
		return none, fmt.Errorf("%s: %w", op, persistence.ErrOutcomeUnknown)
	}
	return deliver()
}

func wait(done <-chan struct{}) {
	if done != nil {
		<-done
	}
}

func (n *network) Append(ctx context.Context, batches []*conversation.WriteBatch) ([]persistence.AppendOutcome, error) {
	return send(ctx, n, appendRows, func(ctx context.Context) ([]persistence.AppendOutcome, error) {
		return n.store.Append(ctx, batches)
	})
}

func (n *network) Release(ctx context.Context, session string, claims []persistence.Claim) error {
	_, err := send(ctx, n, releaseClaim, func(ctx context.Context) (struct{}, error) {
		return struct{}{}, n.store.Release(ctx, session, claims)
	})
	return err
}

func (n *network) ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error) {
	return send(ctx, n, writeDirect, func(ctx context.Context) (conversation.Result, error) {
		return n.store.ExecuteDirect(ctx, r, env)
	})
}
