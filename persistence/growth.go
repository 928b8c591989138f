package persistence

import "time"

// The stores estimate a [Growth] from a sample of about GrowthSample rows or pages of the log, of which those of the
// last GrowthWindow count.
const (
	GrowthSample = 2000
	GrowthWindow = 30 * 24 * time.Hour
)

// Growth is the size of the database, and how fast it grows.
type Growth struct {
	Bytes int64 `json:"bytes"`
	// DailyBytes estimates the size of the application messages of an average recent day.
	DailyBytes int64 `json:"dailyBytes"`
}

// NewGrowth returns the growth of a database of size bytes, whose messages of the last period have recent bytes.
func NewGrowth(size, recent int64, period time.Duration) Growth {
	return Growth{Bytes: size, DailyBytes: int64(float64(recent) / max(period.Hours()/24, 1))}
}
