package workload

import "time"

// SetUnreadTimeout shortens the wait for unread counts, for tests in which they are wrong.
func (l *Ledger) SetUnreadTimeout(d time.Duration) { l.unreadTimeout = d }
