package server

import (
	"context"
	"time"

	"catbird/internal/ctxwait"
)

const messageRecordsInterval = 10 * time.Minute

// awaitNoMessageRecords sets noMessageRecords once the database has no idempotency records of
// messages. Release 471b7d8 wrote one for each message, and so does a node with a short
// MESSAGE_RETENTION. Until they have expired, each message with a key is looked up before it is
// stored.
func (s *Server) awaitNoMessageRecords(ctx context.Context) {
	for {
		call, cancel := context.WithTimeout(ctx, cleanupTimeout)
		found, err := s.store.HasMessageRecords(call)
		cancel()
		if err == nil && !found {
			s.noMessageRecords.Store(true)
			return
		}
		if err != nil && ctx.Err() == nil {
			s.log.Warn("cannot check for idempotency records of messages", "error", err)
		}
		if !ctxwait.Sleep(ctx, messageRecordsInterval) {
			return
		}
	}
}
