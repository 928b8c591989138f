package servers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// Addr returns the host:port of the server.
func (s *Server) Addr() string {
	u, err := url.Parse(s.url)
	if err != nil { // this package has built the URL
		return ""
	}
	return u.Host
}

// awaitStandbySQL returns as soon as a standby is streaming the write-ahead log.
const awaitStandbySQL = `
DO $$ BEGIN
	WHILE NOT EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming') LOOP
		PERFORM pg_sleep(0.02), pg_stat_clear_snapshot();
	END LOOP;
END $$`

// FailOverPostgres replaces the PostgreSQL server s with a promoted standby that has all its changes. s starts again at
// its old address, as a standby of the new primary. The caller must close both.
func (s *Server) FailOverPostgres() (primary *Server, err error) {
	standby, err := s.StartStandby()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			standby.Close()
		}
	}()
	for _, sql := range []string{awaitStandbySQL, "ALTER SYSTEM SET primary_conninfo = '" + standby.url + "'"} {
		if err := execSQL(s.url, sql); err != nil {
			return nil, fmt.Errorf("prepare the failover: %w", err)
		}
	}
	s.Stop() // sends the rest of the log to the standby
	if err := standby.Promote(); err != nil {
		return nil, fmt.Errorf("promote the standby: %w", err)
	}
	if err := os.WriteFile(filepath.Join(s.dir, "data", "standby.signal"), nil, 0o644); err != nil { //nolint:gosec // PostgreSQL runs as another user
		return nil, err
	}
	return standby, s.Start()
}

// FailOverRedis replaces the Redis server s with a promoted replica. s keeps its connections, and
// becomes a replica of the new master. Unless follows is set, it fails to log in there, and so
// receives neither keys nor messages. The caller must close both.
func (s *Server) FailOverRedis(follows bool) (master *Server, err error) {
	replica, err := StartRedis()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	old, promoted := redis.NewClient(&redis.Options{Addr: s.Addr()}), redis.NewClient(&redis.Options{Addr: replica.Addr()})
	defer func() { _, _ = old.Close(), promoted.Close() }() // every command has had its answer
	err = errors.Join(old.ConfigSet(ctx, "repl-diskless-sync-delay", "0").Err(), replicate(ctx, promoted, s))
	for err == nil && !strings.Contains(promoted.Info(ctx, "replication").Val(), "master_link_status:up") {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
	if err == nil && !follows {
		err = old.ConfigSet(ctx, "masterauth", "wrong").Err()
	}
	if err == nil {
		err = errors.Join(promoted.Do(ctx, "REPLICAOF", "NO", "ONE").Err(), replicate(ctx, old, replica))
	}
	if err != nil {
		replica.Close()
		return nil, fmt.Errorf("fail over to a replica of Redis: %w", err)
	}
	return replica, nil
}

func replicate(ctx context.Context, replica *redis.Client, master *Server) error {
	host, port, err := net.SplitHostPort(master.Addr())
	if err != nil {
		return err
	}
	return replica.Do(ctx, "REPLICAOF", host, port).Err()
}
