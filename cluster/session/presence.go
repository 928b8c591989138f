package session

import "time"

// Renewing reports whether a node has begun or renewed a session after since, which shows that it writes to this node's
// database. The mere existence of a session does not show that, because a copy of the database contains the session
// too. address is the node's internal address, or "" to match any address.
func (m *Manager) Renewing(node, address string, since time.Time) bool {
	d := &m.detector
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.sent.After(since) {
		return false
	}
	for _, h := range d.seen {
		if h.node == node && (address == "" || h.address == address) && (h.renewed.After(since) || h.began.After(since)) {
			return true
		}
	}
	return false
}

// Live reports whether a session was live when the sessions were last read.
func (m *Manager) Live(session string) bool {
	m.detector.mu.Lock()
	defer m.detector.mu.Unlock()
	_, live := m.detector.seen[session]
	return live
}

// Trusted reports whether this node has a session under which it may serve conversations from memory right now.
func (m *Manager) Trusted() bool {
	s := m.Current()
	return s != nil && s.Trusted(time.Now())
}
