package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// The address of a managed database moves in a failover, and connections to the old server stay open. So whenever a
// server fails a statement, the store opens one new connection to see where the address leads. If it leads to a server
// that can write, that server's identity becomes the current one, and the pools replace the connections that do not
// match it. Until then, the pools keep their connections, so reads continue to work.

// The pause between two checks doubles while statements keep failing.
const (
	minRecheckPause = 250 * time.Millisecond
	maxRecheckPause = time.Second
)

// rechecker runs the checks of the address, one at a time.
type rechecker struct {
	failed    chan struct{} // a statement has failed; has a buffer of 1
	requested chan struct{} // RecheckIdentity was called; has a buffer of 1
	cancel    context.CancelFunc
	running   sync.WaitGroup
}

func (r *rechecker) start(check func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	r.failed, r.requested, r.cancel = make(chan struct{}, 1), make(chan struct{}, 1), cancel
	r.running.Go(func() { r.run(ctx, check) })
}

func (r *rechecker) stop() {
	r.cancel()
	r.running.Wait()
}

func (r *rechecker) run(ctx context.Context, check func(context.Context)) {
	var checked time.Time
	var paused <-chan time.Time
	for failed, pause := r.failed, minRecheckPause; ; {
		select {
		case <-ctx.Done():
			return
		case <-paused:
			failed = r.failed
			continue
		case <-failed:
		case <-r.requested:
		}
		if pause = min(2*pause, maxRecheckPause); time.Since(checked) > 2*maxRecheckPause {
			pause = minRecheckPause
		}
		check(ctx)
		checked, failed, paused = time.Now(), nil, time.After(pause)
	}
}

// recordResult schedules a check if err is a server's error that another server might not return.
func (r *rechecker) recordResult(err error) {
	code := codeOf(err)
	if code == "" || code == refusedState || code == lockTimeout {
		return
	}
	for _, class := range []string{"22", "23", "40"} { // invalid data, a violated constraint, a conflict
		if strings.HasPrefix(code, class) {
			return
		}
	}
	signal(r.failed)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// RecheckIdentity makes the store read the identity of the database again, on a new connection. The
// result goes to the callers of [Store.WatchIdentity]. It does not block. Each call can open a
// connection, so the caller must limit their rate.
func (s *Store) RecheckIdentity() { signal(s.rechecker.requested) }

func (s *Store) recheck(ctx context.Context) {
	if err := s.followAddress(ctx); err != nil {
		s.log.DebugContext(ctx, "could not check where the address of the database leads", "error", err)
	}
}

// followAddress makes the server at the database's address the current one, if it can write.
func (s *Store) followAddress(ctx context.Context) (err error) {
	cfg := s.base.ConnConfig.Copy()
	cfg.Tracer = nil // with the tracer, a failed check would trigger the next check
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.ConnectTimeout)
	defer cancel()
	defer func() { err = errors.Join(err, conn.Close(ctx)) }()
	found, err := identify(ctx, conn)
	if err == nil && !found.readOnly {
		s.identity.adopt(found)
	}
	return err
}
