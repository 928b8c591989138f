package server

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/persistence"
)

// poolCollector exports the state of the database connections at the time of a scrape.
type poolCollector struct {
	stats                    func() persistence.PoolStats
	active, idle, max, waits *prometheus.Desc
}

func registerPoolMetrics(reg prometheus.Registerer, stats func() persistence.PoolStats) error {
	desc := func(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }
	err := reg.Register(&poolCollector{
		stats:  stats,
		active: desc("db_pool_connections_active", "Database connections in use."),
		idle:   desc("db_pool_connections_idle", "Database connections that are open and free."),
		max:    desc("db_pool_connections_max", "Database connections that may be open."),
		waits:  desc("db_pool_waits_total", "How often a request had to wait for a database connection."),
	})
	if err != nil {
		return fmt.Errorf("registering the metrics of the database pool: %w", err)
	}
	return nil
}

// registerDatabaseRejections registers the metric of rejected statements, if the store has one.
func (s *Server) registerDatabaseRejections() error {
	db, ok := s.db.(rejectingStore)
	if !ok {
		return nil
	}
	if err := s.registry.Register(db.Rejections()); err != nil {
		return fmt.Errorf("registering the metric of rejected statements: %w", err)
	}
	return nil
}

// Describe implements prometheus.Collector.
func (c *poolCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.active, c.idle, c.max, c.waits} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *poolCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.stats()
	gauge := func(d *prometheus.Desc, v int) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v))
	}
	gauge(c.active, s.Active)
	gauge(c.idle, s.Idle)
	gauge(c.max, s.Max)
	ch <- prometheus.MustNewConstMetric(c.waits, prometheus.CounterValue, float64(s.Waits))
}

// registerNodeMetrics registers the metrics of the node itself.
func (s *Server) registerNodeMetrics() error {
	for _, c := range []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "http_connections_open", Help: "Open connections on the client port.",
		}, func() float64 { return float64(s.clients.open.Load()) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "node_ready", Help: "1 while the node is ready, 0 while it joins or leaves.",
		}, func() float64 {
			if s.State() == Ready {
				return 1
			}
			return 0
		}),
		// Limits, for dashboards and alerts to compare with.
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "actor_registry_max_actors", Help: "Conversations that this node may hold in memory: ACTOR_MAX.",
		}, func() float64 { return float64(s.cfg.Actors.Max) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "actor_rollout_percent", Help: "Share of the conversations that actors serve; 0 while actors are off.",
		}, func() float64 {
			f := s.cluster.Dispatcher.Flags()
			if !f.ActorSystem {
				return 0
			}
			return float64(f.RolloutPercent)
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "session_ttl_seconds", Help: "How long a node that has stopped keeps its conversations: LEASE_TTL.",
		}, func() float64 { return s.cfg.Cluster.LeaseTTL.Seconds() }),
	} {
		if err := s.registry.Register(c); err != nil {
			return fmt.Errorf("registering the metrics of the node: %w", err)
		}
	}
	return nil
}
