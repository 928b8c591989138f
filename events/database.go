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
	for _, subscriptions := range h.accounts {
		for _, s := range subscriptions {
			s.Reconnect(0)
			s.finish() // at once, so that no event follows
			clear(s.convos)
		}
	}
	for name := range h.convos { // an entry stays until its channel is left
		h.convos[name] = &convo{id: name, rev: -1}
		h.tasks.unused = append(h.tasks.unused, name)
	}
	h.signal()
	return true
}

// fromOtherDatabase reports whether the sender of n used another database than this node does. One
// of the two has not noticed the replacement yet.
func (h *Hub) fromOtherDatabase(n *notification) bool {
	return n.Database != 0 && n.Database != h.publisher.database.Load()
}
