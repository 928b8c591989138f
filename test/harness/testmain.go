package harness

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"go.uber.org/goleak"

	"catbird/server"
	"catbird/server/config"
	"catbird/server/telemetry"
)

// Main is the TestMain for packages that use their test binary as [Config.Program]. With the
// argument "serve", it runs a node instead of the tests. This avoids building the server, and nodes
// run with the race detector whenever the tests do.
func Main(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "serve" {
		if err := serveNode(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	goleak.VerifyTestMain(m)
}

// serveNode runs a node until SIGTERM, with settings from the environment.
func serveNode() error {
	var c config.Config
	parser, err := kong.New(&c, config.DecimalNumbers())
	if err != nil {
		return err
	}
	if _, err := parser.Parse(nil); err != nil { // reads the environment
		return err
	}
	levels, err := telemetry.ParseLevels(c.Log.Level)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	node, err := server.New(ctx, server.Options{
		Config: c, Logger: telemetry.NewLogger(os.Stderr, levels, c.Log.Format),
		UnreadInterval: time.Second, // so that updates also happen during short faults
	})
	if err != nil {
		return err
	}
	return node.Run(ctx)
}
