package admission

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/cluster/membership"
	"catbird/internal/ctxwait"
)

const (
	// checkInterval is how often a Guard reads the sessions. Changes of the members wake it at once.
	checkInterval = 100 * time.Millisecond
	// calmInterval replaces checkInterval while this node is connected, and all members use its database.
	calmInterval = time.Second
	// settleTime is how long gossip takes to spread a change. A disagreement is logged after this
	// time, and a new node is refused.
	settleTime = time.Second
	// failoverTime is how long an established node's database may lose the ranking before the node is refused.
	failoverTime = time.Minute
	// establishTime is how long a node must serve alone to become established.
	establishTime = 5 * time.Minute
	// maxNames is the largest number of nodes that a log line or an error lists by name.
	maxNames = 5
)

// Members is the part of [membership.Gossip] that a Guard uses.
type Members interface {
	View() *membership.View
	Subscribe() (changes <-chan struct{}, cancel func())
	SetDatabase(membership.Database)
}

// Sessions is the part of [catbird/cluster/session.Manager] that a Guard uses.
type Sessions interface {
	Trusted() bool
	Renewing(node, address string, since time.Time) bool
}

// Config configures a Guard. All fields but Registerer are required.
type Config struct {
	Members  Members
	Sessions Sessions
	// OnChange is called when this node is admitted, and when it no longer is. It must not block.
	OnChange func(admitted bool)
	// Recheck is called when members use another database. It must not block. It should read the
	// identity of the database again, and call SetDatabase if that has changed.
	Recheck    func()
	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported
}

// Guard decides whether this node may serve, and which nodes it works with. It notifies its
// subscribers when [Guard.View] changes. Its methods are safe for concurrent use.
type Guard struct {
	membership.Notifier
	cfg     Config
	log     *slog.Logger
	metrics metrics

	database atomic.Pointer[database]
	view     atomic.Pointer[membership.View]
	admitted atomic.Bool
	problem  atomic.Pointer[string]

	mu        sync.Mutex
	running   bool
	standing  membership.Standing
	served    bool      // this node has been admitted before
	since     time.Time // when this node was last admitted, or its database began to lose the ranking
	others    string    // the members with another database
	outdated  string    // the members of a release before 0.7
	changedAt time.Time // when others or problem last changed; zero once that change is logged
	disputed  []uint64  // the other databases that members announce
	rechecked time.Time // when Recheck was last called
}

// database is the database that this node uses.
type database struct {
	id    uint64
	since time.Time
}

// New returns a Guard that admits nothing until Run is called.
func New(cfg Config) (*Guard, error) {
	g := &Guard{cfg: cfg, log: cfg.Logger.With("component", "cluster")}
	g.database.Store(&database{})
	g.view.Store(cfg.Members.View())
	g.problem.Store(new(string))
	var err error
	g.metrics, err = newMetrics(cfg.Registerer)
	return g, err
}

// SetDatabase sets the identity of this node's database, which is never 0. If this node may not
// serve from that database, it is no longer admitted when SetDatabase returns.
func (g *Guard) SetDatabase(id uint64) {
	g.database.Store(&database{id, time.Now()})
	g.update()
}

// Run follows the members until ctx is done. Call it after the first attempt to join them.
func (g *Guard) Run(ctx context.Context) {
	changes, cancel := g.cfg.Members.Subscribe()
	defer cancel()
	g.mu.Lock()
	g.running = true
	g.mu.Unlock()
	for {
		g.update()
		select {
		case <-ctx.Done():
			return
		case <-changes:
		case <-time.After(g.interval()):
		}
	}
}

// interval returns how long Run waits for a change of the members. The sessions decide nothing while the members agree.
func (g *Guard) interval() time.Duration {
	view := g.cfg.Members.View()
	own := view.Self().Database
	differs := func(m membership.Member) bool { return m.Database.ID != own.ID }
	if g.Admitted() && own.Connected && !slices.ContainsFunc(view.Members(), differs) {
		return ctxwait.UntilTick(calmInterval)
	}
	return checkInterval
}

// Admitted reports whether this node may serve.
func (g *Guard) Admitted() bool { return g.admitted.Load() }

// Problem explains why this node's database keeps the node from being admitted, and how to fix that. It returns "" if
// there is no such problem.
func (g *Guard) Problem() string { return *g.problem.Load() }

// View returns the members that use this node's database, this node included.
func (g *Guard) View() *membership.View { return g.view.Load() }

// Shares reports whether another node certainly uses this node's database. address is the other node's internal
// address, or "" if it is unknown. The other node need not be a gossip member.
func (g *Guard) Shares(node, address string) bool {
	db := g.database.Load()
	if m, ok := g.cfg.Members.View().Member(node); ok && m.Database.ID != 0 && (address == "" || address == m.InternalAddress) {
		return m.Database.ID == db.id
	}
	return g.cfg.Sessions.Renewing(node, address, db.since)
}

// update decides again whether this node is admitted, and publishes the result.
func (g *Guard) update() {
	g.mu.Lock()
	defer g.mu.Unlock()
	own := membership.Database{ID: g.database.Load().id, Standing: g.standing, Connected: g.cfg.Sessions.Trusted()}
	if g.running {
		s := g.survey(own)
		g.recheck(s, own)
		g.decide(s, own)
		own.Standing = g.standing
	}
	if g.cfg.Members.View().Self().Database != own {
		g.cfg.Members.SetDatabase(own)
	}
	view := g.cfg.Members.View().Filter(func(m membership.Member) bool { return g.Shares(m.Name, m.InternalAddress) })
	if old := g.view.Swap(view); !slices.Equal(old.Members(), view.Members()) {
		g.WakeAll()
	}
}

// survey is what this node knows about the databases of the members.
type survey struct {
	groups   map[uint64]*group
	outdated []string // the members of a release before 0.7
	others   []string // all members with another database
}

func (g *Guard) survey(own membership.Database) (s survey) {
	view := g.cfg.Members.View()
	var known []membership.Member
	for _, m := range view.Members() {
		if m.Name == view.Self().Name {
			m.Database = own
		} else if isOutdated(m) {
			s.outdated = append(s.outdated, m.Name)
		}
		switch m.Database.ID {
		case own.ID:
		case 0: // the member is starting, and has announced no database yet
			continue
		default:
			s.others = append(s.others, m.Name)
		}
		known = append(known, m)
	}
	s.groups = groupByDatabase(known)
	return s
}

// decide determines whether this node is admitted. Members with an outdated release keep a starting node from being
// admitted, but do not affect a node that has already served.
func (g *Guard) decide(s survey, own membership.Database) {
	mine, best := s.groups[own.ID], first(s.groups)
	admitted, problem := false, ""
	switch {
	case best == nil: // the nodes whose database won the ranking are gone
		problem = g.Problem()
	case best != mine:
		problem = mismatch(best.names)
	case !g.served && len(s.outdated) > 0, g.awaitsOthers(s, own):
	default:
		admitted, g.served = true, true
	}
	if admitted != g.Admitted() || best == mine && !admitted || !own.Connected || g.since.IsZero() {
		g.since = time.Now()
	}
	g.standing = nextStanding(g.standing, admitted, len(mine.names), time.Since(g.since))
	g.report(problem, names(s.others))
	g.reportOutdated(s.outdated)
	g.metrics.set(problem != "", len(s.others))
	if g.admitted.Swap(admitted) != admitted {
		g.cfg.OnChange(admitted)
	}
}

// nextStanding returns the new standing of a node whose current standing is s. lasted is how long the node has been
// admitted, or how long its database has been losing the ranking. nodes is the number of members that use its database.
func nextStanding(s membership.Standing, admitted bool, nodes int, lasted time.Duration) membership.Standing {
	switch {
	case admitted && (nodes > 1 || lasted >= establishTime):
		return membership.Established
	case !admitted && (lasted >= failoverTime || lasted >= settleTime && s != membership.Established):
		return membership.Refused
	default:
		return s
	}
}

// report stores the problem that [Guard.Problem] returns. It logs a disagreement about the database only after
// settleTime, because nodes disagree briefly during every failover.
func (g *Guard) report(problem, others string) {
	if problem != g.Problem() || others != g.others {
		g.problem.Store(&problem)
		g.others, g.changedAt = others, time.Now()
	}
	if g.changedAt.IsZero() || time.Since(g.changedAt) < settleTime {
		return
	}
	g.changedAt = time.Time{}
	switch {
	case problem != "":
		g.log.Error("this node does not use the database of its cluster", "error", problem)
	case others != "":
		g.log.Warn("ignoring nodes that use another database", "nodes", others)
	default:
		g.log.Info("all nodes use the same database")
	}
}

func mismatch(nodes []string) string {
	return fmt.Sprintf("this node uses another database than its cluster (%s): correct DATABASE_URL and restart the node. "+
		"To change the cluster's database, stop all nodes first", names(nodes))
}

func names(nodes []string) string {
	if len(nodes) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(nodes[:maxNames], ", "), len(nodes)-maxNames)
	}
	return strings.Join(nodes, ", ")
}
