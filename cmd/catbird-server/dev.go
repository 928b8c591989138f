package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"catbird/server/config"
)

const (
	maxDevNodes  = 9
	devTokenLife = 24 * time.Hour
	loopback     = "127.0.0.1"
)

type devCmd struct {
	Nodes     int           `name:"nodes" default:"3" help:"Number of nodes, 1 to 9. All run in this process."`
	Host      string        `name:"server-host" env:"SERVER_HOST" default:"127.0.0.1" help:"Address to listen on."`
	Port      int           `name:"server-port" env:"SERVER_PORT" default:"8080" help:"Port of the first node's client API. Each further node adds 2. If a port is taken, a free one is used."`
	Admin     int           `name:"internal-port" env:"INTERNAL_PORT" default:"8081" help:"Port of the first node's admin API. Each further node adds 2."`
	Data      string        `name:"data" type:"path" help:"Directory for the data. The default is a temporary directory that is removed at the end."`
	Lease     time.Duration `name:"lease-ttl" env:"LEASE_TTL" default:"1s" help:"How long a node that does not respond keeps its conversations."`
	Once      bool          `name:"once" help:"Exit after the nodes have started and the summary is printed."`
	Level     string        `name:"log-level" env:"LOG_LEVEL" default:"error" help:"trace, debug, info, warn or error. info,actor=debug sets the level of one component."`
	JWTSecret config.Secret `name:"jwt-secret" env:"JWT_SECRET" help:"Signs development tokens. The default is a random secret, which is printed."`
}

// Run serves until ctx is canceled.
func (c *devCmd) Run(ctx context.Context, s streams) (err error) {
	if c.Nodes < 1 || c.Nodes > maxDevNodes {
		return &usageError{fmt.Errorf("--nodes: must be between 1 and %d", maxDevNodes)}
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGHUP) // the terminal was closed
	defer stop()
	cfg := c.config()
	if c.Data == "" {
		if cfg.Database.DataDir, err = os.MkdirTemp("", "catbird-dev-"); err != nil {
			return fmt.Errorf("creating a directory for the data: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(cfg.Database.DataDir)) }()
	}
	if err := prepareConfig(&cfg); err != nil {
		return err
	}
	log, err := newLogger(s, cfg.Log)
	if err != nil {
		return err
	}
	cluster := &devCluster{cfg: cfg, log: log, out: s.out}
	defer func() { err = errors.Join(err, cluster.stop(context.WithoutCancel(ctx))) }()
	if err := cluster.start(ctx, c.Nodes); err != nil {
		if ctx.Err() != nil {
			return nil // interrupted
		}
		return err
	}
	if err := c.printSummary(s.out, cluster); err != nil || c.Once {
		return err
	}
	fmt.Fprintln(s.out, "\nPress Ctrl-C to stop.")
	<-ctx.Done()
	return nil
}

// config returns the settings of the first node. Tokens can be used repeatedly and for any
// endpoint, so that they can be pasted into commands.
func (c *devCmd) config() config.Config {
	cfg := config.Default()
	cfg.Server.Host, cfg.Server.Port = c.Host, c.Port
	cfg.Server.InternalHost, cfg.Server.InternalPort = loopback, c.Admin
	for _, host := range []string{"localhost", loopback, "[::1]"} {
		cfg.Server.CORSOrigins = append(cfg.Server.CORSOrigins, "http://"+host, "http://"+host+":*", "https://"+host, "https://"+host+":*")
	}
	cfg.Database.DataDir = c.Data
	cfg.Cluster.LeaseTTL, cfg.Cluster.Secret = c.Lease, config.NewSecret()
	cfg.Actors.Enable = true
	cfg.Policy.RemovePolicy = config.RemoveMember
	cfg.Auth.DevTokens, cfg.Auth.EnforceJTI, cfg.Auth.EnforceLXM = true, false, false
	if cfg.Auth.JWTSecret = c.JWTSecret; c.JWTSecret == "" {
		cfg.Auth.JWTSecret = config.NewSecret()
	}
	cfg.Limits.RateRPS = 0
	cfg.Drain.Timeout = 10 * time.Second
	cfg.Log = config.Log{Level: c.Level, Format: "text"}
	return cfg
}

// printSummary prints the addresses of the nodes, and shell commands to use them.
func (c *devCmd) printSummary(out io.Writer, cluster *devCluster) error {
	fmt.Fprint(out, "Catbird is running for development. Everybody who has JWT_SECRET can act as any user.\n\n")
	for i, n := range cluster.nodes {
		fmt.Fprintf(out, "  %s  http://%s\n", devNodeName(i), n.Addr())
	}
	fmt.Fprint(out, "\nPaste this into another terminal. The tokens are valid for a day:\n\n")
	secret, first := cluster.cfg.Auth.JWTSecret.Reveal(), cluster.nodes[0]
	for _, name := range []string{"alice", "bob"} {
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.RegisteredClaims{
			Issuer: "did:plc:" + name, IssuedAt: jwt.NewNumericDate(time.Now()), ExpiresAt: jwt.NewNumericDate(time.Now().Add(devTokenLife)),
		}).SignedString([]byte(secret))
		if err != nil {
			return fmt.Errorf("signing a token: %w", err)
		}
		fmt.Fprintf(out, "  %s=%s\n", name, token)
	}
	fmt.Fprintf(out, "  api=http://%s/xrpc/blue.catbird.mls\n", first.Addr())
	fmt.Fprint(out, "  curl -H \"Authorization: Bearer $alice\" $api.getConvos\n\nFor catbirdctl:\n\n")
	fmt.Fprintf(out, "  export CATBIRD_NODE=https://%s\n", first.InternalAddr())
	if c.JWTSecret == "" {
		fmt.Fprintf(out, "  export JWT_SECRET=%s\n", secret)
	}
	fmt.Fprintf(out, "  export CLUSTER_SECRET=%s\n", cluster.cfg.Cluster.Secret.Reveal())
	return nil
}
