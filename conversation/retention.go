package conversation

import "time"

const (
	// LongRetention is the default for how long application messages and their files are kept.
	LongRetention = 365 * 24 * time.Hour
	// ShortRetention is the age from which the embedded database may evict messages and files that were stored under
	// the default, that is, delete them early to free space.
	ShortRetention = 30 * 24 * time.Hour
)

// MinRetention returns how long messages and files are kept even if space runs out. Zero means forever.
func (p Policy) MinRetention() time.Duration {
	if p.Evictable {
		return ShortRetention
	}
	return p.Retention
}
