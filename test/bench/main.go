package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/pprof"
	"time"

	"catbird/server/config"
	"catbird/test/harness"

	"github.com/alecthomas/kong"
)

type commands struct {
	Bench options     `cmd:"" name:"run" default:"withargs" help:"Run benchmarks and compare the results with their requirements and goals. Exits with 1 if a median misses its requirement."`
	Soak  soakCommand `cmd:"" help:"Run a cluster at full load and check that its resource usage does not grow. Exits with 1 if it does."`
}

func main() { os.Exit(run()) }

func run() int {
	var cli commands
	command := kong.Parse(&cli, config.DecimalNumbers(), kong.Name("bench"), kong.Description("Measures Catbird."))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	command.BindTo(ctx, (*context.Context)(nil))
	passed := false
	if err := command.Run(&passed); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 2
	}
	if !passed {
		return 1
	}
	return 0
}

// options are the flags of the run command.
type options struct {
	Rounds  int           `default:"5" help:"Number of rounds for each side of a comparison."`
	For     time.Duration `default:"4s" help:"Duration of one round."`
	Rate    float64       `default:"100" help:"Messages per second in chat-one, chat-sqlite, chat-three, growth-chat, paths and send-latency. The rollout and the first step of a capacity take a quarter of it, and each node of nodes-everyday a tenth."`
	Plot    string        `placeholder:"FILE" help:"Write the latency of a capacity benchmark against its load to this SVG file."`
	Profile string        `help:"Write a CPU profile of this process to the file."`
	Actors  int           `default:"1000000" help:"Number of conversations in memory for actor-memory."`
	Base    string        `placeholder:"COMMIT" help:"Compare with the server and the load generator of this commit, instead of the last release."`
	Brief   bool          `help:"Only check that the benchmarks work: run each for a moment with little data, and ignore its figures. The default then includes growth."`
	Names   []string      `arg:"" optional:"" name:"benchmarks" help:"Benchmarks to run, such as send-many ring. Default: all except growth."`
}

// Run runs the selected benchmarks and sets passed if all of them meet their requirements.
func (o *options) Run(ctx context.Context, passed *bool) error {
	if o.Profile != "" {
		f, err := os.Create(o.Profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	if brief = o.Brief; brief {
		o.Rounds, o.For, o.Rate = 1, briefRound, briefRate
	}
	results, err := runBenchmarks(ctx, *o)
	if brief {
		*passed = printInvalid(os.Stdout, results)
	} else if len(results) > 0 { // print partial results after an error, because measuring is slow
		*passed = printResults(os.Stdout, results)
	}
	return err
}

type soakCommand struct {
	Seconds       int    `env:"SOAK_SECONDS" default:"600" help:"Duration of the load."`
	Clients       int    `default:"64" help:"Concurrent clients."`
	Accounts      int    `default:"70000" help:"Accounts that sign in at each node before the load. The default fills its token caches."`
	Conversations int    `default:"200000" help:"Conversations that are loaded once each."`
	ActorMax      int    `default:"20000" help:"ACTOR_MAX of the node."`
	Profiles      string `default:"bin/soak" help:"Directory for the heap profiles."`
}

// Run runs the soak test and sets passed if it succeeds.
func (c *soakCommand) Run(ctx context.Context, passed *bool) error {
	dir, err := os.MkdirTemp("", "catbird-soak-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	binary, err := harness.BuildServer(ctx, dir)
	if err != nil {
		return err
	}
	report, err := Soak(ctx, SoakOptions{
		Binary: binary, Duration: time.Duration(c.Seconds) * time.Second, Clients: c.Clients,
		Accounts: c.Accounts, Conversations: c.Conversations, ActorMax: c.ActorMax, ProfileDir: c.Profiles, Log: os.Stderr,
	})
	if err != nil {
		return err
	}
	*passed = report.OK()
	return PrintSoak(os.Stdout, report)
}
