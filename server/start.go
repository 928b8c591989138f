package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"

	"catbird/cluster/membership"
	"catbird/internal/ctxwait"
	"catbird/persistence/postgres"
)

const (
	minBackoff = 250 * time.Millisecond
	maxBackoff = 5 * time.Second
)

// Start opens the ports and returns. The node then migrates the database and joins the cluster in
// the background, without a time limit; see [Server.Ready]. If Start fails, it stops the node.
func (s *Server) Start(ctx context.Context) error {
	if err := s.start(ctx); err != nil {
		return errors.Join(err, s.Stop(ctx))
	}
	s.log.Info("node started", "version", s.version, "node", s.cfg.Cluster.NodeName,
		"clients", s.Addr(), "internal", s.InternalAddr(), "embedded", s.cfg.Embedded(),
		"actor_system", bool(s.cfg.Actors.Enable), "rollout_percent", s.cfg.Actors.RolloutPercent)
	s.logRetention()
	return nil
}

func (s *Server) start(ctx context.Context) error {
	run, cancel := context.WithCancelCause(context.Background())
	var background sync.WaitGroup
	s.hooks.Add("background work", 0, func(ctx context.Context) error {
		cancel(errors.New("node is stopping"))
		return ctxwait.Group(ctx, &background)
	})

	var err error
	if s.internal, err = s.openPort(ctx, "internal", "INTERNAL_PORT", s.cfg.Server.InternalHost, s.cfg.Server.InternalPort, s.adminLimits(), s.admin); err != nil {
		return err
	}
	s.internal.http.TLSConfig = s.credentials.ServerConfig()
	s.internal.http.RegisterOnShutdown(s.diagnosis.stop)
	if err := s.cluster.SetAddress(advertisedAddress(s.cfg.Cluster.GossipAdvertise, s.cfg.Server, s.internal.ln.Addr())); err != nil {
		return err
	}
	if s.cluster.Server != nil {
		s.internal.attach(s.cluster.Server)
		s.hooks.Add("calls of other nodes", s.cfg.Drain.Timeout/3, s.cluster.Server.Stop)
	}
	s.internal.serve(func(err error) { s.failed <- err })

	if s.clients, err = s.openPort(ctx, "client", "SERVER_PORT", s.cfg.Server.Host, s.cfg.Server.Port, s.clientLimits(), http.HandlerFunc(s.serveClient)); err != nil {
		return err
	}
	if s.transfers != nil {
		s.clients.http.RegisterOnShutdown(s.transfers.abort)
	}
	s.clients.serve(func(err error) { s.failed <- err })
	if err := s.openSite(ctx); err != nil {
		return err
	}
	if certificates := s.site.certificates; certificates != nil {
		background.Go(func() { certificates.Run(run) })
	}
	if err := s.registerNodeMetrics(); err != nil {
		return err
	}
	s.hooks.Add("draining", 0, s.drainAndWait)

	background.Go(func() {
		if err := s.join(run); err != nil {
			if run.Err() == nil {
				s.failed <- err
			}
			return
		}
		s.jobs.Run(run)
		if err := s.share.Save(context.WithoutCancel(run)); err != nil {
			s.log.Warn("the node stops before it has stored the rollback", "error", err)
		}
		if err := s.judge.Report(context.WithoutCancel(run)); err != nil {
			s.log.Warn("the node stops before it has added its measurements to the rollout", "error", err)
		}
	})
	return nil
}

// join migrates the database, joins the cluster and makes the node ready.
func (s *Server) join(ctx context.Context) error {
	if err := migrateWithRetry(ctx, s.db, s.log); err != nil {
		return err
	}
	if err := s.loadShare(ctx); err != nil { // before other nodes can hand conversations to this one
		return err
	}
	if err := s.cluster.Start(ctx); err != nil {
		return err
	}
	if err := s.loadShare(ctx); err != nil { // again, now that other nodes can be asked
		return err
	}
	if err := s.loadBans(ctx); err != nil {
		return err
	}
	s.moderator.logPolicy()
	s.databaseReady.Store(true)
	s.beginPush(ctx)
	if s.state.CompareAndSwap(int32(Joining), int32(Ready)) && !s.drain.active.Load() {
		s.log.Info("node ready")
	}
	close(s.ready)
	return nil
}

// openPort listens on host and port. variable is the setting that its error names.
func (s *Server) openPort(ctx context.Context, name, variable, host string, port int, limits connLimits, h http.Handler) (*listener, error) {
	ln, err := s.listen(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return nil, fmt.Errorf("%s: listening on the %s port: %w", variable, name, err)
	}
	l := newListener(name, ln, h, limits, s.log)
	s.hooks.Add(name+" port", s.cfg.Drain.Timeout*2/3, l.shutdown)
	return l, nil
}

// migrateWithRetry migrates the database. It retries while the database is unreachable, and
// fails when ctx is done or the database is set up wrongly.
func migrateWithRetry(ctx context.Context, store database, log *slog.Logger) error {
	attempts := 0
	err := retry(ctx, func() error {
		attempts++
		err := store.Prepare(ctx)
		if _, ok := errors.AsType[*postgres.SetupError](err); ok {
			return backoff.Permanent(err)
		}
		return err
	}, func(err error, wait time.Duration) {
		log.Error("database not ready: trying again", "attempt", attempts, "wait", wait, "error", err)
	})
	if setup, ok := errors.AsType[*postgres.SetupError](err); ok {
		return fmt.Errorf("DATABASE_URL: %w", setup)
	}
	if err == nil {
		log.Info("database ready", "attempts", attempts)
	}
	return err
}

// loadShare applies the stored share, or a rollback that another node has. It retries until ctx is done.
func (s *Server) loadShare(ctx context.Context) error {
	return retry(ctx, func() error {
		// Ask the other nodes before reading the database. In the other order, a node could store its rollback between
		// the two steps, and neither step would find it.
		return s.share.Load(ctx, s.peerStatuses(ctx, func(m membership.Member) bool { return !m.ActorsEnabled }))
	}, func(err error, wait time.Duration) {
		s.log.Warn("cannot read the share of the actors: trying again", "wait", wait, "error", err)
	})
}

// retry repeats a step of the start until it succeeds, its error is permanent, or ctx is done. The pauses are random,
// so that nodes do not retry at the same time.
func retry(ctx context.Context, step func() error, failed backoff.Notify) error {
	// A pause is within a third of its mean, which is three quarters of its limit.
	pauses := &backoff.ExponentialBackOff{InitialInterval: minBackoff * 3 / 4, MaxInterval: maxBackoff * 3 / 4, Multiplier: 2, RandomizationFactor: 1.0 / 3}
	_, err := backoff.Retry(ctx, func() (struct{}, error) { return struct{}{}, step() },
		backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(0), backoff.WithNotify(failed))
	return err
}
