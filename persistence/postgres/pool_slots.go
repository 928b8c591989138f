package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"catbird/internal/ctxwait"
)

const (
	tooManyConnections = "53300"
	// withholdTime is how long a pool stays smaller after the server has refused a connection.
	withholdTime = 5 * time.Second
	// exitTime is how long the server may take to notice that a connection is free again.
	exitTime = 20 * time.Millisecond
)

// awaitConn takes a slot and a connection. If the server has no room for another connection, the pool shrinks for a
// while, and the call waits for one of the open connections.
func (p *pool) awaitConn(ctx context.Context) (*pgxpool.Conn, error) {
	for {
		if err := p.takeSlot(ctx); err != nil {
			return nil, err
		}
		conn, err := p.p.Acquire(ctx)
		if err == nil {
			return conn, nil
		}
		full := codeOf(err) == tooManyConnections
		if full && p.withholdSlot() {
			continue
		}
		retry := full && (p.p.Stat().IdleConns() > 0 || p.makeRoom(ctx))
		if p.freeSlot(); !retry {
			return nil, err
		}
	}
}

func (p *pool) takeSlot(ctx context.Context) error {
	if len(p.slots) == cap(p.slots) {
		p.waits.Add(1)
	}
	select {
	case p.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// withholdSlot keeps the caller's slot for withholdTime. It returns false if that slot is the last one.
func (p *pool) withholdSlot() bool {
	if int(p.withheld.Add(1)) >= cap(p.slots) {
		p.withheld.Add(-1)
		return false
	}
	time.AfterFunc(withholdTime, func() {
		p.withheld.Add(-1)
		p.freeSlot()
	})
	return true
}

// makeRoom closes a connection of the largest pool, for a pool that has none. It returns false if no pool can spare one.
func (p *pool) makeRoom(ctx context.Context) bool {
	largest := slices.MaxFunc(p.all(), func(a, b *pool) int { return int(a.p.Stat().TotalConns() - b.p.Stat().TotalConns()) })
	if largest == p || largest.p.Stat().TotalConns() < 2 || largest.takeSlot(ctx) != nil {
		return false
	}
	if conn, err := largest.p.Acquire(ctx); err == nil {
		_ = conn.Hijack().Close(ctx) // the socket is closed in any case
	}
	if !largest.withholdSlot() {
		largest.freeSlot()
	}
	return ctxwait.Sleep(ctx, exitTime)
}

// limit lowers the number of connections that can be in use, for good. It cannot wait for a slot, because the callers
// that hold them may be waiting for this one.
func (p *pool) limit(n int) {
	p.limited.Do(func() {
		for range cap(p.slots) - n {
			p.withheld.Add(1)
			select {
			case p.slots <- struct{}{}:
			default:
				p.owed.Add(1)
			}
		}
	})
}

// freeSlot ends the use of a slot.
func (p *pool) freeSlot() {
	if owed := p.owed.Load(); owed == 0 || !p.owed.CompareAndSwap(owed, owed-1) {
		<-p.slots
	}
}

// size returns the number of connections that can be in use.
func (p *pool) size() int { return cap(p.slots) - int(p.withheld.Load()) }

// hasRoom reports whether a call would get a connection without waiting for another call.
func (p *pool) hasRoom() bool {
	s := p.p.Stat()
	return int(s.AcquiredConns()+s.ConstructingConns()) < p.size()
}
