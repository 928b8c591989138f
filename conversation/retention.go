package conversation

import "time"

// The defaults for how long application messages and their files are kept.
const (
	// ShortRetention is the default with PostgreSQL, and for an embedded database that release 0.6 or an earlier one
	// has created. Messages and files that are younger than this are never evicted, that is, deleted early to free
	// space.
	ShortRetention = 30 * 24 * time.Hour
	// LongRetention is the default for other embedded databases. Messages that are stored under this default can be
	// evicted.
	LongRetention = 365 * 24 * time.Hour
)

// MinRetention returns how long messages and files are kept even if space runs out. Zero means forever.
func (p Policy) MinRetention() time.Duration {
	if p.Evictable {
		return ShortRetention
	}
	return p.Retention
}
