package events

// SetDatabase sets the identity of the database, and reports whether it replaces another one.
// The new database may lack writes that subscribers have received, and use their revisions and seqs
// again. So the hub ends all subscriptions and forgets all conversations. SetDatabase never blocks.
func (h *Hub) SetDatabase(id uint64) (replaced bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if old := h.publisher.database.Swap(id); old == 0 || old == id {
		return false
	}
	h.resetLocked()
	return true
}

// Reset asks all subscribers to reconnect at once, and forgets all conversations. It never blocks.
func (h *Hub) Reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.resetLocked()
}

func (h *Hub) resetLocked() {
	for _, subscriptions := range h.accounts {
		for _, s := range subscriptions {
			s.Reconnect(0)
			s.finish() // at once, so that no event follows
			clear(s.convos)
		}
	}
	for name := range h.convos { // an entry must stay until the hub has unsubscribed from its channel
		h.convos[name] = &convo{id: name, rev: -1}
		h.tasks.unused = append(h.tasks.unused, name)
	}
	h.signal()
}

// fromOtherDatabase reports whether the node that sent n used another database than this node does. In that case, one
// of the two nodes has not yet detected that the database was replaced, or has a wrong DATABASE_URL.
func (h *Hub) fromOtherDatabase(n *notification) bool {
	return n.Database != h.publisher.database.Load()
}
