package faults

import (
	"context"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/servers"
)

// moveDelay is how long the address of a managed service still leads to the demoted server.
const moveDelay = 5 * time.Second

// failOver replaces *current with the server that promote returns. The former server becomes
// *demoted. It keeps its connections, and runs until the next failover.
func failOver(ctx context.Context, current, demoted **servers.Server, promote func() (*servers.Server, error)) error {
	if *demoted != nil {
		(*demoted).Close()
	}
	promoted, err := promote()
	if err != nil {
		return err
	}
	*demoted, *current = *current, promoted
	ctxwait.Sleep(ctx, moveDelay)
	return nil
}

// closeServers stops PostgreSQL, Redis and their demoted predecessors.
func (c *Cluster) closeServers() {
	for _, s := range []*servers.Server{c.demotedPostgres, c.demotedRedis, c.Postgres, c.Redis} {
		if s != nil {
			s.Close()
		}
	}
}
