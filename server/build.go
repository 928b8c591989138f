package server

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"catbird/actor"
	"catbird/cluster"
	"catbird/cluster/dispatch"
	"catbird/cluster/membership"
	"catbird/cluster/verdict"
	"catbird/events"
	"catbird/internal/ctxwait"
	"catbird/persistence/redis"
	"catbird/router"
	"catbird/router/admin"
	"catbird/server/erasure"
	"catbird/server/telemetry"
)

// build creates the node's components in dependency order.
func (s *Server) build(ctx context.Context, o Options) error {
	log := o.Logger
	var err error
	if s.registry, err = telemetry.NewRegistry(s.version); err != nil {
		return err
	}
	s.metrics = promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(s.log.Handler(), slog.LevelWarn), MaxRequestsInFlight: 4,
	})
	if err := s.buildTraces(ctx, log); err != nil {
		return err
	}
	if err := s.openStores(ctx, o.Store, log); err != nil {
		return err
	}
	if err := s.buildCredentials(); err != nil {
		return err
	}
	if err := s.openBlobs(ctx, log, o.FilesInterval); err != nil {
		return err
	}
	if err := s.registerFileMetrics(); err != nil {
		return err
	}
	if err := registerPoolMetrics(s.registry, s.store.Stats); err != nil {
		return err
	}
	if err := s.registerDatabaseRejections(); err != nil {
		return err
	}
	if err := s.buildPush(log); err != nil {
		return err
	}
	if err := s.buildCluster(log, o.UnreadInterval); err != nil {
		return err
	}
	s.watchDatabase()
	if s.cleaner, err = newCleaner(s.store, s.cfg.Policy.Retention(), s.cfg.Policy.CommitRetention, log, s.registry); err != nil {
		return err
	}
	s.fileCleaner = newFileCleaner(s.store, s.blobs, s.cleaner)
	if err := s.buildEvictor(); err != nil {
		return err
	}
	s.eraser = erasure.New(erasure.Config{
		Store: s.store, Dispatcher: s.cluster.Dispatcher, Lease: erasure.DefaultLease, Retention: s.cfg.Policy.Retention(),
		Released: s.releaseErased, Logger: s.cleaner.log,
	})
	if err := s.buildRecord(o.Store != nil); err != nil {
		return err
	}
	if err := s.registerRestoreMetrics(); err != nil {
		return err
	}
	s.probe = &dbProbe{ping: s.store.Ping, sinceRenewal: s.cluster.Session.SinceRenewal, maxAge: s.cfg.Cluster.LeaseTTL}
	store, err := newIntegrityMetrics(checkedFiles{s.store, s}, s.registry)
	if err != nil {
		return err
	}
	if err := s.buildModerator(); err != nil {
		return err
	}
	if err := s.buildStorageMonitor(); err != nil {
		return err
	}
	s.diagnosis = newDiagnosis(s, log)
	s.buildRollout(o)
	if err := s.buildJobs(o); err != nil {
		return err
	}
	node := adminNode{s}
	s.admin = admin.New(admin.Config{
		Flags: s.share, Rollouts: s.share, Actors: node, Cluster: node, Store: store, CheckDatabase: s.checkDatabase, Logger: log,
		Drain: s.requestDrain, Undrain: s.undrain,
		Erasures: s.store, ErasureRequested: s.erasureRequested, Unrecorded: s.record.Unsaved,
		Service:    s.describeService,
		Moderation: s.adminModeration(),
		Files:      adminFiles{s},
		Verdicts:   node,
		Accounts:   s.adminAccounts(),
		Decisions:  adminDecisions{s},
		Diagnosis:  s.diagnosis,
	})
	if err := s.buildAPI(log, o); err != nil {
		return err
	}
	return s.buildSite(o.App)
}

// openStores opens the database, unless store is a shared one, and Redis if it is configured. It then starts the events.
func (s *Server) openStores(ctx context.Context, store Store, log *slog.Logger) (err error) {
	if store == nil {
		if store, err = OpenStore(ctx, &s.cfg, log); err != nil {
			return err
		}
		s.hooks.Add("store", 0, func(ctx context.Context) error { return ctxwait.Call(ctx, store.Close) })
	}
	if s.cfg.Clustered() {
		if err := s.openRedis(ctx, log); err != nil {
			return fmt.Errorf("REDIS_URL: %w", err)
		}
	}
	s.buildEvents(store, log)
	return nil
}

// openRedis fails if Redis is set up wrongly, but not if it is down.
func (s *Server) openRedis(ctx context.Context, log *slog.Logger) (err error) {
	s.redis, err = redis.New(redis.Config{URL: s.cfg.Cluster.RedisURL.Reveal(), Label: s.cfg.Cluster.Label, Logger: log, Registerer: s.registry})
	if err != nil {
		return err
	}
	s.hooks.Add("redis", 0, func(context.Context) error { return s.redis.Close() })
	return s.redis.Verify(ctx)
}

// buildEvents starts the event hub. The hub stops after the cluster, so it publishes every stored
// change.
func (s *Server) buildEvents(store Store, log *slog.Logger) {
	cfg := events.Config{Store: store, Encode: router.EncodeEvent, Logger: log, Registerer: s.registry}
	cfg.MaxSubscriptions = max(1, s.cfg.Limits.MaxConnections*9/10) // leaves room for requests and health checks
	if s.redis != nil {
		cfg.Channels = redis.NewChannels(s.redis, s.cfg.Cluster.Label)
	}
	s.events = events.New(cfg)
	s.db, s.store = store, events.NewStore(store, s.events)
	s.events.Start()
	s.hooks.Add("events", 0, s.events.Stop)
}

func (s *Server) buildCluster(log *slog.Logger, unreadInterval time.Duration) error {
	c := &s.cfg.Cluster
	keys, err := c.GossipKeys()
	if err != nil {
		return err
	}
	s.cluster, err = cluster.New(cluster.Config{
		Node: c.NodeName, Version: s.version, Store: s.store, Policy: s.cfg.ConversationPolicy(), SessionTTL: c.LeaseTTL,
		Flags: dispatch.Flags{ActorSystem: bool(s.cfg.Actors.Enable), RolloutPercent: s.cfg.Actors.RolloutPercent},
		Actors: actor.Config{
			MaxActors: s.cfg.Actors.Max, MailboxSize: s.cfg.Actors.MailboxSize, IdleTimeout: s.cfg.Actors.IdleTimeout,
			UnreadInterval: unreadInterval, OneWriter: s.cfg.Embedded(),
		},
		Redis: s.redis, Label: c.Label, Credentials: s.credentials, HandoffConcurrency: c.HandoffConcurrency,
		OnExcluded: s.events.Reset, RecheckDatabase: s.recheckDatabase,
		Monitor: verdict.Config{Settings: s.cfg.Shared(), Accepts: acceptedSecrets(s.cfg.Cluster), Complete: s.completeReport, OnMissedEvents: s.events.Poll},
		Gossip: membership.Config{
			BindHost: c.GossipHost, BindPort: c.GossipPort, Advertise: c.GossipAdvertise, Join: c.GossipJoin, Keys: keys,
			Service: s.cfg.Auth.ServiceDID,
		},
		RequestContext: s.requestContext, TracerProvider: s.traces.Provider(), Logger: log, Registerer: s.registry,
	})
	if err != nil {
		return err
	}
	s.hooks.Add("cluster", 0, s.cluster.Stop)
	return nil
}
