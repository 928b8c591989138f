package session

import "time"

// Presence is what this node's database shows about another node.
type Presence int

// The presence of a node, from the weakest evidence to the strongest.
const (
	// Absent means that the node has no live session.
	Absent Presence = iota
	// Listed means that the node has a session, as it would in a copy of its database, or that the
	// sessions have not been read yet.
	Listed
	// Renewing means that the node has begun or renewed a session, so it writes to this database.
	Renewing
)

// Presence returns what the database has shown about a node after since. address is that of the
// node's internal port, or "" for any.
func (m *Manager) Presence(node, address string, since time.Time) Presence {
	d := &m.detector
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.sent.After(since) {
		return Listed
	}
	presence := Absent
	for _, h := range d.seen {
		if h.node != node || address != "" && h.address != address {
			continue
		}
		if h.renewed.After(since) || h.began.After(since) {
			return Renewing
		}
		presence = Listed
	}
	return presence
}

// Live reports whether a session was live when the sessions were last read.
func (m *Manager) Live(session string) bool {
	m.detector.mu.Lock()
	defer m.detector.mu.Unlock()
	_, live := m.detector.seen[session]
	return live
}

// Trusted reports whether this node has a session that is trusted now.
func (m *Manager) Trusted() bool {
	s := m.Current()
	return s != nil && s.Trusted(time.Now())
}
