// Command demo runs a Catbird cluster in one process, with an embedded database and
// an embedded Redis. While recorded groups of MLS clients are replayed and simulated
// clients send messages, it stops one node and kills another. Then it prints what the
// clients noticed, and requests to try out. With --chat, it serves the web chat instead.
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

	"github.com/alecthomas/kong"

	"catbird/server/config"
)

const maxNodes = 9

type flags struct {
	Nodes int           `default:"3" help:"Number of nodes, 1 to 9."`
	Host  string        `env:"SERVER_HOST" default:"127.0.0.1" help:"Address to listen on."`
	Port  int           `env:"SERVER_PORT" default:"8080" help:"Port of the first node's client API. Each further node adds 2. If a port is taken, a free one is used."`
	Admin int           `name:"internal-port" env:"INTERNAL_PORT" default:"8081" help:"Port of the first node's admin API. Each further node adds 2."`
	Data  string        `type:"path" help:"Directory for the data. Default: a temporary directory that is removed at the end."`
	Lease time.Duration `name:"lease-ttl" env:"LEASE_TTL" default:"1s" help:"LEASE_TTL of the nodes."`
	Once  bool          `help:"Exit after the summary."`

	Chat     string `type:"existingdir" help:"Serve the web chat from this directory instead of running the scenario."`
	ChatPort int    `default:"3000" help:"Port of the web chat. If it is taken, a free one is used."`

	Set          []string `placeholder:"NAME=VALUE" sep:"none" help:"A setting of all nodes. It can be repeated."`
	TestControls bool     `hidden:"" help:"With --chat, also serve the endpoints that back up, restore and expire data."`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

// run runs the demo until it is complete or, without --once, until ctx is canceled.
func run(ctx context.Context, args []string, out io.Writer) (err error) {
	var f flags
	parser, err := kong.New(&f, config.DecimalNumbers(), kong.Name("demo"), kong.Description("Runs a Catbird cluster in one process and shows what clients notice when nodes fail."))
	if err != nil {
		return err
	}
	if _, err := parser.Parse(args); err != nil {
		return err
	}
	if f.Nodes < 1 || f.Nodes > maxNodes {
		return fmt.Errorf("--nodes must be between 1 and %d", maxNodes)
	}
	if f.Data == "" {
		if f.Data, err = os.MkdirTemp("", "catbird-demo-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(f.Data)) }()
	}
	c, err := startCluster(ctx, &f, out)
	defer func() { err = errors.Join(err, c.close()) }()
	if err == nil && f.Chat != "" {
		err = serveChat(ctx, c, &f, out)
	} else if err == nil {
		s := newDemo(out, c)
		if err = s.play(ctx); err == nil && !f.Once {
			err = s.printHints()
			<-ctx.Done()
			s.printLine("\nstopping")
		}
	}
	if ctx.Err() != nil {
		return nil // interrupted
	}
	return err
}
