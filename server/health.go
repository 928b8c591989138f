package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"catbird/internal/rejection"
)

const (
	probeTimeout = time.Second
	// probeInterval is the minimum time between two pings of the database, however many
	// health checks arrive.
	probeInterval = 500 * time.Millisecond
)

// dbProbe checks whether the database responds. It pings at most once per probeInterval and never
// concurrently, so that health checks do not pile up while the database hangs.
type dbProbe struct {
	ping func(ctx context.Context) error
	// sinceRenewal returns the time since this node last renewed its session, or 0 if it never has.
	// A recent renewal shows that the database responds, even if no connection is free for a ping.
	sinceRenewal func() time.Duration
	maxAge       time.Duration // up to this age, a renewal counts as recent

	mu        sync.Mutex
	checkedAt time.Time
	err       error
}

// check returns an error if the database cannot be used. It takes at most probeTimeout.
func (p *dbProbe) check(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.checkedAt.IsZero() && time.Since(p.checkedAt) < probeInterval {
		return p.err
	}
	// Other callers share the result, so it must not depend on the context of this one.
	ping, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	err := p.ping(ping)
	if err != nil && ping.Err() != nil {
		if age := p.sinceRenewal(); age > 0 && age < p.maxAge {
			err = nil
		}
	}
	p.err, p.checkedAt = err, time.Now()
	return err
}

// health is the response to GET /health.
type health struct {
	Status   string       `json:"status"`
	Database string       `json:"database"`
	Version  string       `json:"version"`
	Node     string       `json:"node"`
	State    string       `json:"state"`
	Checks   healthChecks `json:"checks"`
	// Problems says why the database, Redis or the store for files refuses work, and how to fix that.
	Problems []string `json:"problems,omitempty"`
}

// rejectingStore is a store whose server can respond to pings and still reject statements.
type rejectingStore interface{ Rejections() *rejection.Tracker }

type healthChecks struct {
	Database string       `json:"database"`
	Redis    string       `json:"redis"`
	Files    string       `json:"files"`
	Cluster  string       `json:"cluster"`
	Storage  string       `json:"storage"`
	Actors   actorsHealth `json:"actors"`
	// Record is the state of the record of bans and erasures.
	Record string `json:"moderationRecord"`

	problems []string
}

type actorsHealth struct {
	Enabled        bool `json:"enabled"`
	RolloutPercent int  `json:"rolloutPercent"`
	Active         int  `json:"active"`
	Max            int  `json:"max"`
}

// readiness is the response to GET /health/ready.
type readiness struct {
	Ready  bool            `json:"ready"`
	Checks map[string]bool `json:"checks"`
}

func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	h := health{
		Status: "healthy", Database: "connected", Version: s.version, Node: s.cfg.Cluster.NodeName,
		State: s.State().String(), Checks: s.checks(r.Context()),
	}
	status := http.StatusOK
	// Rejections affect all nodes alike and leave other requests working, so the status code stays 200.
	if h.Problems = h.Checks.problems; len(h.Problems) > 0 {
		h.Status = "degraded"
	}
	if h.Checks.Database == unhealthy {
		h.Database = "disconnected"
	}
	if h.Database != "connected" || s.State() == Joining {
		h.Status, status = "unhealthy", http.StatusServiceUnavailable
	}
	writeJSON(w, status, h)
}

// Results of checks.
const (
	healthy     = "healthy"
	unhealthy   = "unhealthy"
	unreachable = "unreachable"
	rejecting   = "rejecting"
	mismatch    = "mismatch"
)

// checks returns the health of this node's dependencies. It takes at most probeTimeout.
func (s *Server) checks(ctx context.Context) healthChecks {
	flags := s.cluster.Dispatcher.Flags()
	c := healthChecks{
		Database: healthy, Redis: "not configured", Cluster: "alone",
		Actors: actorsHealth{flags.ActorSystem, flags.RolloutPercent, s.cluster.Actors.Active(), s.cfg.Actors.Max},
	}
	if db, ok := s.db.(rejectingStore); ok {
		c.Database = c.addProblems(db.Rejections().Problems())
	}
	c.Storage = healthy
	if problems := s.storage.check(ctx); len(problems) > 0 {
		c.Storage, c.problems = "full", append(c.problems, problems...)
	}
	if problem := s.cluster.DatabaseProblem(); problem != "" {
		c.Database, c.problems = mismatch, append(c.problems, problem)
	}
	if problem := s.cluster.JoinProblem(); problem != "" {
		c.problems = append(c.problems, problem)
	}
	if s.probe.check(ctx) != nil {
		c.Database = unhealthy
	}
	if s.redis != nil {
		c.Redis = c.addProblems(s.redis.Problems())
		if s.redis.Silent() { // the node stays ready, because requests work without Redis
			c.Redis = unreachable
			c.problems = append(c.problems, "Redis does not respond: check that it is running, and that REDIS_URL is correct")
		}
	}
	s.checkFiles(&c)
	if n := len(s.cluster.Members.View().Members()); n > 1 {
		c.Cluster = fmt.Sprintf("%d members", n)
	}
	s.checkRestore(&c)
	s.checkCertificate(&c)
	return c
}

// addProblems adds the problems of one dependency, and returns the result of its check.
func (c *healthChecks) addProblems(problems []string) string {
	if len(problems) == 0 {
		return healthy
	}
	c.problems = append(c.problems, problems...)
	return rejecting
}

// serveXRPCHealth serves the health check of AT Protocol services. It is public, so it contains
// no details of the cluster.
func (s *Server) serveXRPCHealth(w http.ResponseWriter, r *http.Request) {
	status, body := http.StatusOK, map[string]string{"version": s.version}
	if s.State() == Joining || s.probe.check(r.Context()) != nil {
		status, body["error"] = http.StatusServiceUnavailable, "Unavailable"
	}
	writeJSON(w, status, body)
}

func (s *Server) serveLive(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, map[string]bool{"live": true})
}

func (s *Server) serveReady(w http.ResponseWriter, r *http.Request) {
	ready, status := s.readiness(r.Context()), http.StatusOK
	if !ready.Ready {
		status = http.StatusServiceUnavailable
	}
	writeJSON(w, status, ready)
}

func (s *Server) readiness(ctx context.Context) readiness {
	state := s.State()
	checks := map[string]bool{
		"database":     state != Joining && s.probe.check(ctx) == nil,
		"session":      s.cluster.Session.Current() != nil,
		"sameDatabase": s.cluster.DatabaseProblem() == "",
		"joined":       state != Joining,
		"staying":      state != Leaving && state != Gone,
	}
	ready := readiness{Ready: true, Checks: checks}
	for _, ok := range checks {
		ready.Ready = ready.Ready && ok
	}
	return ready
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
