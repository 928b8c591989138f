package moderation

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"catbird/persistence"
)

const (
	// Interval is how often a node reads the bans, the usage and the undelivered reports.
	Interval = 5 * time.Second
	// workTimeout limits one round of background work.
	workTimeout = 30 * time.Second
)

// Repeat calls work after each interval until ctx is done. It logs message if work fails.
func Repeat(ctx context.Context, interval time.Duration, log *slog.Logger, message string, work func(context.Context) error) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		round, cancel := context.WithTimeout(ctx, workTimeout)
		err := work(round)
		cancel()
		if err != nil && ctx.Err() == nil && !errors.Is(err, persistence.ErrUnavailable) { // the health check reports an outage
			log.Warn("moderation: background work failed", "work", message, "error", err)
		}
	}
}
