package faults

import (
	"context"
	"errors"
	"slices"
	"syscall"

	"github.com/redis/go-redis/v9"

	"catbird/test/harness"
	"catbird/test/servers"
)

// Begin causes a fault. It returns when the fault has taken effect, which for RestartAll, Scale
// and failovers takes as long as the change.
func (c *Cluster) Begin(ctx context.Context, f Fault) error {
	switch f.Kind {
	case Restart:
		_, err := c.Stop(ctx, f.Node)
		return err
	case Crash:
		if _, err := c.Kill(f.Node); err != nil || f.Variant == startLater {
			return err
		}
		return c.Start(ctx, f.Node)
	case RestartAll:
		return c.restartAll(ctx)
	case Freeze:
		return c.signal(f.Node, syscall.SIGSTOP)
	case Scale:
		return c.scaleOut(ctx, f.Variant)
	case FlagOff:
		return c.SetFlags(ctx, f.Node, false, 100)
	case FlagPercent:
		return c.SetFlags(ctx, f.Node, true, f.Percent)
	case RedisKill:
		c.Redis.Kill()
	case RedisRestart:
		c.Redis.Stop()
	case RedisFlush:
		return c.flushRedis(ctx)
	case RedisFreeze:
		return c.Redis.Freeze()
	case PostgresKill:
		c.Postgres.Kill()
	case PostgresRestart:
		return c.Postgres.Restart()
	case PostgresFreeze:
		return c.Postgres.Freeze()
	case RedisFailover:
		return failOver(ctx, &c.Redis, &c.demotedRedis, func() (*servers.Server, error) { return c.Redis.FailOverRedis(f.Variant == replicaFollows) })
	case PostgresFailover:
		return failOver(ctx, &c.Postgres, &c.demotedPostgres, c.Postgres.FailOverPostgres)
	case CutRedis:
		cutProxy(c.links[f.Node].redis, f.Variant)
	case CutPostgres:
		cutProxy(c.links[f.Node].postgres, f.Variant)
	case SlowRedis:
		slowProxy(c.links[f.Node].redis, f.Variant)
	case SlowPostgres:
		slowProxy(c.links[f.Node].postgres, f.Variant)
	case CutNodes, SlowNodes:
		return c.forEachDirection(f, breakLink)
	}
	return nil
}

// End reverts a fault. It can be repeated after an error, and called if Begin has failed.
func (c *Cluster) End(ctx context.Context, f Fault) error {
	switch f.Kind {
	case Restart, Crash:
		return c.Start(ctx, f.Node)
	case RestartAll:
		return c.Start(ctx, Nodes...)
	case Freeze:
		return c.signal(f.Node, syscall.SIGCONT)
	case Scale:
		return c.scaleIn(ctx, f.Node, f.Variant)
	case FlagOff, FlagPercent:
		return c.SetFlags(ctx, f.Node, true, 100)
	case RedisKill, RedisRestart:
		return c.Redis.Start()
	case RedisFreeze:
		return c.Redis.Thaw()
	case PostgresKill:
		return c.Postgres.Start()
	case PostgresFreeze:
		return c.Postgres.Thaw()
	case RedisFailover:
		for _, l := range c.links {
			l.redis.MoveTo(c.Redis.Addr())
		}
	case PostgresFailover:
		for _, l := range c.links {
			l.postgres.MoveTo(c.Postgres.Addr())
		}
	case CutRedis, SlowRedis:
		c.links[f.Node].redis.Restore()
	case CutPostgres, SlowPostgres:
		c.links[f.Node].postgres.Restore()
	case CutNodes, SlowNodes:
		return c.forEachDirection(f, restoreLink)
	}
	return nil // RedisFlush and PostgresRestart leave nothing to revert
}

func (c *Cluster) signal(node string, sig syscall.Signal) error {
	n, err := c.Node(node)
	if err != nil {
		return err
	}
	return n.Signal(sig)
}

// SetFlags sets the feature flags of a node.
func (c *Cluster) SetFlags(ctx context.Context, node string, enabled bool, percent int) error {
	_, err := c.Admin(node).SetFlags(ctx, &enabled, &percent)
	return err
}

// restartAll restarts one node after another. A node that does not start because of other faults
// is started by End.
func (c *Cluster) restartAll(ctx context.Context) error {
	for _, name := range Nodes {
		if _, err := c.Stop(ctx, name); err != nil {
			return err
		}
		if err := c.Start(ctx, name); err != nil {
			break
		}
	}
	return nil
}

// scaleOut starts the extra nodes, and kills or freezes one of them.
func (c *Cluster) scaleOut(ctx context.Context, variant string) error {
	if err := c.Start(ctx, ExtraNodes...); err != nil {
		return err
	}
	switch variant {
	case scaleKill:
		_, err := c.Kill(ExtraNodes[1])
		return err
	case scaleFreeze:
		return c.signal(ExtraNodes[0], syscall.SIGSTOP)
	}
	return nil
}

// scaleIn stops nodes until only kept and one extra node run, and then restores the original set of
// nodes.
func (c *Cluster) scaleIn(ctx context.Context, kept, variant string) error {
	others := slices.DeleteFunc(slices.Clone(Nodes), func(name string) bool { return name == kept })
	var err error
	switch variant {
	case scaleKill:
		if err := c.Start(ctx, ExtraNodes[1]); err != nil {
			return err
		}
		_, err = c.Kill(others[0])
	case scaleFreeze:
		err = c.signal(ExtraNodes[0], syscall.SIGCONT)
	}
	if err != nil && !errors.Is(err, harness.ErrNotRunning) {
		return err
	}
	if err := c.stop(ctx, append(others, ExtraNodes[0])...); err != nil {
		return err
	}
	if err := c.Start(ctx, Nodes...); err != nil {
		return err
	}
	return c.stop(ctx, ExtraNodes...)
}

// stop stops the named nodes, and skips any that are not running.
func (c *Cluster) stop(ctx context.Context, names ...string) error {
	for _, name := range names {
		if _, err := c.Stop(ctx, name); err != nil && !errors.Is(err, harness.ErrNotRunning) {
			return err
		}
	}
	return nil
}

// flushRedis deletes all keys.
func (c *Cluster) flushRedis(ctx context.Context) error {
	options, err := redis.ParseURL(c.Redis.URL())
	if err != nil {
		return err
	}
	client := redis.NewClient(options)
	defer client.Close()
	return client.FlushAll(ctx).Err()
}
