package main

import (
	"context"
	"sync"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/faults"
	"catbird/test/linearizability"
)

const (
	pollInterval = 100 * time.Millisecond
	pollTimeout  = 2 * time.Second
	pageSize     = 1000 // the maximum
)

// ownerLog polls every node for the conversations that it serves from memory.
//
// If a node reports a conversation with the same fence twice, it served the conversation
// throughout, because each fence is used only once. The node was therefore the owner from the end
// of the first such request to the start of the last one. This relies only on the history's clock.
type ownerLog struct {
	cluster *faults.Cluster
	clock   func() time.Duration

	mu     sync.Mutex
	seen   map[owner]*span
	wg     sync.WaitGroup
	cancel context.CancelFunc
}

type owner struct {
	convo, node string
	fence       int64
}

type span struct{ from, to time.Duration }

// watchOwners starts to poll the nodes. The caller must call stop.
func watchOwners(c *faults.Cluster, clock func() time.Duration) *ownerLog {
	ctx, cancel := context.WithCancel(context.Background())
	l := &ownerLog{cluster: c, clock: clock, seen: map[owner]*span{}, cancel: cancel}
	for _, names := range [][]string{faults.Nodes, faults.ExtraNodes} {
		for _, name := range names {
			l.wg.Go(func() {
				for ctxwait.Sleep(ctx, pollInterval) {
					l.poll(ctx, name)
				}
			})
		}
	}
	return l
}

// stop stops polling. It can be called more than once.
func (l *ownerLog) stop() error {
	l.cancel()
	l.wg.Wait()
	return nil
}

// poll queries a node once. It ignores errors, because the node may be down.
func (l *ownerLog) poll(ctx context.Context, name string) {
	if _, err := l.cluster.Node(name); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	node := l.cluster.Admin(name)
	for cursor := ""; ; {
		sent := l.clock()
		page, err := node.Actors(ctx, pageSize, cursor)
		if err != nil {
			return
		}
		receivedEvent := l.clock()
		l.mu.Lock()
		for _, a := range page.Actors {
			if a.Trusted {
				l.add(owner{a.Convo, name, a.Fence}, sent, receivedEvent)
			}
		}
		l.mu.Unlock()
		if cursor = page.Cursor; cursor == "" {
			return
		}
	}
}

func (l *ownerLog) add(o owner, sent, receivedEvent time.Duration) {
	s := l.seen[o]
	if s == nil {
		s = &span{from: receivedEvent}
		l.seen[o] = s
	}
	s.to = sent
}

// intervals returns the periods in which nodes are known to have been owners.
func (l *ownerLog) intervals() (all []linearizability.OwnershipInterval) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for o, s := range l.seen {
		if s.to >= s.from { // otherwise it was seen only once
			all = append(all, linearizability.OwnershipInterval{Convo: o.convo, Node: o.node, Fence: o.fence, From: s.from, To: s.to})
		}
	}
	return all
}
