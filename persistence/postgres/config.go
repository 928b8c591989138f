package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Config configures a Store. URL is required; a zero value of any other field means its
// default.
type Config struct {
	// URL is postgresql://user:password@host:port/database or key=value pairs, with the options of
	// libpq. A connection pooler in front of the database must be in session mode, because the store
	// uses prepared statements, session settings and session locks. The application_name is kept,
	// with a suffix that identifies the process.
	URL string
	// MaxConnections limits the connections of all pools together: 20 by default, at least
	// 3.
	MaxConnections int
	// AcquireTimeout limits the wait for a free connection: 2s by default.
	AcquireTimeout time.Duration
	// ConnectTimeout limits the time to open a connection: 3s by default.
	ConnectTimeout time.Duration
	// StatementTimeout limits each statement on the server: 15s by default. Migrations and
	// Integrity have their own limits.
	StatementTimeout time.Duration
	// LockTimeout limits the wait for a row lock on the server: 2s by default. A statement that queues behind other
	// waiters waits twice. That must end before the caller's timeout, or a locked row looks like an outage.
	LockTimeout time.Duration
	// ReplyTimeout limits the wait for the reply to a pipeline, in case the server or the network
	// hangs: 3s by default. It is doubled for writes, because a timeout leaves their outcome
	// unknown.
	ReplyTimeout time.Duration
	// LegacyServer maintains the columns that only the legacy server reads, so that it can
	// use the same database. It must be the same on all nodes.
	LegacyServer bool
	// Logger is slog.Default() by default.
	Logger *slog.Logger
}

const (
	minConnections     = 3
	defaultConnections = 20
	journalConnections = 3
	sessionConnections = 1
)

func (c Config) withDefaults() Config {
	c.MaxConnections = cmp.Or(c.MaxConnections, defaultConnections)
	c.AcquireTimeout = cmp.Or(c.AcquireTimeout, 2*time.Second)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 3*time.Second)
	c.StatementTimeout = cmp.Or(c.StatementTimeout, 15*time.Second)
	c.LockTimeout = cmp.Or(c.LockTimeout, 2*time.Second)
	c.ReplyTimeout = cmp.Or(c.ReplyTimeout, 3*time.Second)
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return c
}

// replyTimeout returns how long to wait for the reply to a pipeline with effect e.
func (c Config) replyTimeout(e effect) time.Duration {
	if e == changes {
		return 2 * c.ReplyTimeout
	}
	return c.ReplyTimeout
}

func (c Config) validate() error {
	switch {
	case c.URL == "":
		return errors.New("URL is required")
	case c.MaxConnections < minConnections:
		return fmt.Errorf("MaxConnections is %d, must be at least %d", c.MaxConnections, minConnections)
	case c.AcquireTimeout < 0, c.ConnectTimeout < 0, c.StatementTimeout < 0, c.LockTimeout < 0, c.ReplyTimeout < 0:
		return errors.New("a timeout is negative")
	}
	return nil
}

// parse returns the configuration that all connections share.
func (c Config) parse() (*pgxpool.Config, error) {
	p, err := pgxpool.ParseConfig(c.URL)
	if err != nil {
		return nil, fmt.Errorf("parse the database URL: %s", parseFailure(err))
	}
	p.ConnConfig.ConnectTimeout = c.ConnectTimeout
	params := p.ConnConfig.RuntimeParams
	name := uniqueApplicationName(params["application_name"])
	for overridden := range c.poolSettings(name) {
		delete(params, overridden)
	}
	params["application_name"] = name
	p.MinConns, p.MinIdleConns = 0, 0
	p.MaxConnLifetimeJitter = 5 * time.Minute
	return p, nil
}

// parseFailure describes why a connection string is invalid. It quotes neither the string nor a
// syntax error, because in a malformed string any part may be the password.
func parseFailure(err error) string {
	var parse *pgconn.ParseConfigError
	if !errors.As(err, &parse) {
		return err.Error()
	}
	anonymous := *parse
	anonymous.ConnString = ""
	reason := strings.TrimPrefix(anonymous.Error(), "cannot parse ``: ")
	switch {
	case strings.HasPrefix(reason, "failed to parse as URL"):
		return "expected postgresql://user:password@host:port/database, with special characters percent-encoded"
	case strings.HasPrefix(reason, "failed to parse as keyword/value"):
		return "expected postgresql://… or key=value pairs, with single quotes around a value that has spaces"
	}
	return reason
}
