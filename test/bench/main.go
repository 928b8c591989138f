package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/pprof"
	"time"

	"github.com/alecthomas/kong"
)

type commands struct {
	Figures figuresCommand `cmd:"" default:"withargs" help:"Measure figures and compare them with their bars. Exits with 1 if one is missed."`
	Soak    soakCommand    `cmd:"" help:"Run a cluster at full load and check that its resource usage does not grow. Exits with 1 if it does."`
}

func main() { os.Exit(run()) }

func run() int {
	var cli commands
	chosen := kong.Parse(&cli, kong.Name("bench"), kong.Description("Measures Catbird."))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	chosen.BindTo(ctx, (*context.Context)(nil))
	passed := false
	if err := chosen.Run(&passed); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 2
	}
	if !passed {
		return 1
	}
	return 0
}

type figuresCommand struct {
	Rounds  int           `default:"5" help:"Rounds of each side."`
	For     time.Duration `default:"4s" help:"Length of one round."`
	Profile string        `help:"Write a CPU profile of this process to the file."`
	Actors  int           `default:"1000000" help:"Conversations in memory for P7."`
	Base    string        `placeholder:"COMMIT" help:"Compare P1, P2 and P13 with the server and the load generator of this commit."`
	Only    []string      `arg:"" optional:"" name:"figures" help:"Figures to measure, such as P1 P4. Default: all except growth."`
}

// Run is called by kong.
func (c *figuresCommand) Run(ctx context.Context, passed *bool) error {
	if c.Profile != "" {
		f, err := os.Create(c.Profile)
		if err != nil {
			return err
		}
		defer f.Close()
		if err := pprof.StartCPUProfile(f); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	o := Options{Effort: Effort{Rounds: c.Rounds, For: c.For}, Only: c.Only, Actors: c.Actors, Base: c.Base, Log: os.Stderr}
	var rows []Row
	for _, measure := range []func(context.Context, Options) ([]Row, error){measurePrograms, measureNode, measureCluster} {
		more, err := measure(ctx, o)
		if err != nil {
			return err
		}
		rows = append(rows, more...)
	}
	*passed = Print(os.Stdout, rows)
	return nil
}

type soakCommand struct {
	Seconds  int `env:"SOAK_SECONDS" default:"600" help:"Duration of the load."`
	Clients  int `default:"64" help:"Concurrent clients."`
	Touched  int `default:"200000" help:"Conversations that are loaded once each."`
	ActorMax int `default:"20000" help:"ACTOR_MAX of the node."`
}

// Run is called by kong.
func (c *soakCommand) Run(ctx context.Context, passed *bool) error {
	report, err := Soak(ctx, SoakOptions{
		For: time.Duration(c.Seconds) * time.Second, Clients: c.Clients, Touched: c.Touched, ActorMax: c.ActorMax, Log: os.Stderr,
	})
	if err != nil {
		return err
	}
	*passed = report.OK()
	return PrintSoak(os.Stdout, report)
}
