package verdict

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/cluster/membership"
	"catbird/persistence"
)

const (
	// The reports are read every minInterval, or less often in a large cluster, where each node reads them all.
	minInterval     = 2 * time.Second
	intervalPerNode = 100 * time.Millisecond
	storeTimeout    = 3 * time.Second
	// joinTime is how long a node with a session may take to appear in gossip.
	joinTime = 8 * time.Second
	// rejoinTime is how long a node must stay in gossip to count as seen again. A node that can connect to the others,
	// but cannot be reached by them, reappears in gossip for a moment each time it connects.
	rejoinTime = 6 * time.Second
)

// Members is the part of [membership.Gossip] that a Monitor uses.
type Members interface {
	View() *membership.View
	Subscribe() (changes <-chan struct{}, cancel func())
}

// Config configures a Monitor. All fields but Complete, OnMissedEvents and Registerer are required.
type Config struct {
	Store   persistence.Nodes
	Members Members
	// Session returns the id of this node's session, or "" while there is none.
	Session func() string
	// Renewed reports whether another session was renewed after since.
	Renewed func(session string, since time.Time) bool
	// Settings is this node's [Report.Settings].
	Settings map[string]string
	// Accepts is this node's [Report.Accepts].
	Accepts map[string][]string
	// Complete sets CutOff and the numbers of connections in this node's report. It must not block.
	Complete func(*Report)
	// OnMissedEvents is called every few seconds while the events of another node cannot reach this one. It must not block.
	OnMissedEvents func()

	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported
}

// Monitor saves this node's report, and reads those of all nodes. Its methods are safe for concurrent use.
type Monitor struct {
	cfg     Config
	log     *slog.Logger
	pauses  pauseMeter
	process string // see Report.Process

	mu         sync.Mutex
	records    []Node             // nil before the first read
	absences   map[string]absence // by session
	state      membership.State
	stateSince time.Time
	met        bool   // whether this node has ever seen another node in gossip
	yielded    bool   // see Report.Yielded
	awaited    string // the nodes that AwaitOthers waits for

	savedSession, savedReport string // used only by Run
}

// absence is a time in which a node with a live session is missing from this node's gossip.
type absence struct {
	since    time.Time
	returned time.Time // zero while the node is missing
	lasting  bool      // the value for this node in Report.Unseen
}

// New returns a Monitor that does nothing until Run is called.
func New(cfg Config) (*Monitor, error) {
	m := &Monitor{cfg: cfg, log: cfg.Logger.With("component", "cluster"), process: rand.Text()}
	m.pauses.total = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "cluster_node_paused_seconds_total", Help: "Time in which this node did not run, in pauses of at least 0.25 s.",
	})
	if cfg.Registerer == nil {
		return m, nil
	}
	return m, errors.Join(cfg.Registerer.Register(m.pauses.total), cfg.Registerer.Register(collector{m}))
}

// Run exchanges reports until ctx is done. Call it once the node has a session.
func (m *Monitor) Run(ctx context.Context) {
	var meter sync.WaitGroup
	defer meter.Wait()
	meter.Go(func() { m.pauses.run(ctx) })
	changes, cancel := m.cfg.Members.Subscribe()
	defer cancel()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changes:
			m.save(ctx)
		case <-timer.C:
			nodes, _ := m.read(ctx) // after a failure, the previous records stay
			m.save(ctx)
			if m.cfg.OnMissedEvents != nil && slices.ContainsFunc(nodes, m.missesEventsOf) {
				m.cfg.OnMissedEvents()
			}
			timer.Reset(max(minInterval, time.Duration(len(nodes))*intervalPerNode))
		}
	}
}

// missesEventsOf reports whether n serves clients, and does not publish on the channels that this node receives.
func (m *Monitor) missesEventsOf(n Node) bool {
	differs := func(name string) bool { return n.Settings[name] != m.cfg.Settings[name] }
	return n.Reports && !n.Ended && !n.is(membership.Joining) && (n.CutOff || differs("REDIS_URL") || differs("CLUSTER_LABEL"))
}

// Check reads the reports, and returns the nodes with the findings about them. If the database does not respond, it
// uses the previous reports, and adds a note.
func (m *Monitor) Check(ctx context.Context) ([]Node, []Finding) {
	nodes, err := m.read(ctx)
	found := Diagnose(nodes)
	if err != nil {
		found = append(found, Finding{
			Kind: Stale, Text: "This node cannot read the reports of the others from the database, so its findings may be out of date.",
			Advice: "Ask another node with --node.",
		})
	}
	return nodes, found
}

// read returns the current nodes. With an error, it returns the previous ones.
func (m *Monitor) read(ctx context.Context) ([]Node, error) {
	if m.cfg.Session() == "" { // the database may not be migrated yet
		return m.latest(), errors.New("this node has no session")
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	records, err := m.cfg.Store.NodeRecords(ctx)
	if err != nil {
		m.log.Debug("could not read the reports of the nodes", "error", err)
		return m.latest(), fmt.Errorf("reading the reports of the nodes: %w", err)
	}
	sessions := make([]Node, len(records))
	for i, r := range records {
		sessions[i] = newNode(r)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.records = latestSessions(sessions)
	return m.nodesLocked(), nil
}

// latest returns the nodes as they were last read.
func (m *Monitor) latest() []Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.nodesLocked()
}

// nodesLocked combines the records with gossip, which is more recent.
func (m *Monitor) nodesLocked() []Node {
	view := m.cfg.Members.View()
	nodes := make([]Node, 0, len(m.records))
	for _, n := range m.records {
		member, ok := view.Member(n.Node)
		if ok && member.Database.ID != view.Self().Database.ID {
			// This node and the member use different databases. If this node's database is a copy of the cluster's,
			// healthy nodes would seem to have lost their sessions.
			continue
		}
		if ok && member.InternalAddress == n.Address {
			n.Member = true
			n.setMember(member)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// save stores this node's report if it has changed.
func (m *Monitor) save(ctx context.Context) {
	report, ok := m.report(time.Now())
	encoded, _ := json.Marshal(report) // its types always encode
	session := m.cfg.Session()
	if !ok || session == "" || session == m.savedSession && string(encoded) == m.savedReport {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	m.savedSession = "" // after an error, the stored report is unknown
	if err := m.cfg.Store.SaveNodeReport(ctx, session, string(encoded)); err != nil {
		m.log.Debug("could not save this node's report", "error", err)
		return
	}
	m.savedSession, m.savedReport = session, string(encoded)
}

// report returns this node's current report. ok is false until the Monitor has read the other nodes' records, because
// Unseen would be wrong without them.
func (m *Monitor) report(now time.Time) (r Report, ok bool) {
	view := m.cfg.Members.View()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.met = m.met || len(view.Members()) > 1
	if state := view.Self().State; state != m.state {
		m.state, m.stateSince = state, now
	}
	r = Report{
		Settings: m.cfg.Settings, Accepts: m.cfg.Accepts, Process: m.process,
		Yielded: m.yielded && !m.met, PausedPercent: m.pauses.percent(now), Unseen: m.unseenLocked(view, now),
	}
	r.setMember(view.Self())
	r.Gossip, r.Database = view.Self().GossipAddress, view.Self().Database.ID
	if m.cfg.Complete != nil {
		m.cfg.Complete(&r)
	}
	r.Restarting = now.Sub(m.stateSince) < rolloutGap || m.state != membership.Ready && now.Sub(m.stateSince) < restartTime
	return r, m.records != nil
}

// unseenLocked returns [Report.Unseen].
func (m *Monitor) unseenLocked(view *membership.View, now time.Time) map[string]bool {
	unseen, absences := map[string]bool{}, map[string]absence{}
	for _, other := range m.records {
		a, known := m.absences[other.ID]
		known = known && (a.returned.IsZero() || now.Sub(a.returned) < rejoinTime)
		_, seen := view.Member(other.Node)
		switch {
		case other.Ended, seen && !known:
			continue
		case !known:
			a = absence{since: now}
		case !seen:
			// A node that has crashed also leaves the gossip before its session ends. The absence therefore counts as
			// lasting only if the node still renews its session.
			a.returned, a.lasting = time.Time{}, m.cfg.Renewed(other.ID, a.since.Add(joinTime))
		case a.returned.IsZero():
			a.returned = now
		}
		absences[other.ID] = a
		if !seen || a.lasting {
			unseen[other.Node] = a.lasting
		}
	}
	m.absences = absences
	return unseen
}
