package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"catbird/server/config"
	"catbird/server/telemetry"
)

// loadAlias is the name of a link to this program that runs its load command.
const loadAlias = "catbird-load"

// loadAliasCLI has the flags of load, and those that catbird-load had in release 471b7d8.
type loadAliasCLI struct {
	loadCmd

	URLs    []string         `arg:"" optional:"" name:"urls" help:"Same as --url."`
	Tokens  string           `name:"tokens" xor:"accounts" placeholder:"FILE" help:"Same as --token."`
	JSON    string           `name:"json" placeholder:"FILE" help:"Also write the report as JSON."`
	Timeout time.Duration    `name:"timeout" default:"30s" help:"Timeout of an operation with all its retries."`
	Version kong.VersionFlag `name:"version" help:"Print the version."`
}

// runLoadAlias is run for catbird-load. The exit code is 1 if the load failed or could not run,
// and 2 for invalid flags.
func runLoadAlias(args []string, s streams, exit func(int)) int {
	var c loadAliasCLI
	err := c.parse(args, s, exit)
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		context.AfterFunc(ctx, stop) // a second signal terminates the process immediately
		err = c.run(ctx, s)
	}
	if err == nil {
		return exitOK
	}
	if errors.Is(err, errCheckFailed) {
		return exitCheckFailed
	}
	fmt.Fprintln(s.err, loadAlias+": error:", sanitize(strings.ReplaceAll(err.Error(), "\n", "; ")))
	if errors.As(err, new(loadError)) {
		return exitCheckFailed
	}
	return exitFailure
}

func (c *loadAliasCLI) parse(args []string, s streams, exit func(int)) error {
	if err := config.UnsetEmpty(); err != nil {
		return err
	}
	parser, err := kong.New(c,
		kong.Name(loadAlias),
		kong.Description("Another name of catbirdctl load: put load on a cluster, measure latencies, and verify that every acknowledged change is stored."),
		kong.Vars{"version": telemetry.Version()},
		kong.ValueFormatter(config.Help), config.DecimalNumbers(),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true}),
		kong.Writers(s.out, s.err), kong.Exit(exit),
	)
	if err != nil {
		return err
	}
	for _, flag := range parser.Model.Flags {
		flag.Required = flag.Required && flag.Name != "url" // the arguments can replace it
	}
	if _, err := parser.Parse(args); err != nil {
		return err
	}
	c.URL, c.Token = append(c.URL, c.URLs...), cmp.Or(c.Token, c.Tokens)
	if len(c.URL) == 0 {
		return errors.New("the URL of a node is required")
	}
	return nil
}

func (c *loadAliasCLI) run(ctx context.Context, s streams) (err error) {
	if c.JSON != "" { // created before the load, so that an invalid name is noticed early
		file, createErr := os.Create(c.JSON)
		if createErr != nil {
			return fmt.Errorf("--json: %w", createErr)
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		c.jsonCopy = file
	}
	return c.Run(ctx, &tool{streams: s, timeout: c.Timeout})
}
