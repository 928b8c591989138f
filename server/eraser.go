package server

import (
	"context"

	"catbird/persistence/redis"
	"catbird/server/erasure"
)

func (s *Server) newEraser() *erasure.Eraser {
	return erasure.New(erasure.Config{
		Store: s.eventStore, Dispatcher: s.cluster.Dispatcher, Lease: erasure.DefaultLease, Retention: s.policy().Retention,
		Released: s.releaseErased, Failed: s.fileCleaner.failed.Inc, Logger: s.cleaner.log,
	})
}

// releaseErased deletes what an erasure leaves outside the database. The key in Redis also expires by
// itself within minutes, so an outage of Redis does not delay the erasure.
func (s *Server) releaseErased(ctx context.Context, account string) {
	s.fileCleaner.wake()
	if s.redis == nil || account == "" {
		return
	}
	if err := (redis.UsedTokens{Client: s.redis, Label: s.cfg.Cluster.Label}).Forget(ctx, account); err != nil {
		s.log.Debug("the count of an erased account's tokens stays until it expires", "error", err)
	}
}
