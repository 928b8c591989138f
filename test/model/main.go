// Command model checks the models of docs/model with the model checker spin. Each complete model must hold, and each
// must fail when one safeguard is removed. The command prints a line for each run. It exits with
// status 1 if a run has an unexpected result, and with status 2 if it cannot run the models. As
// root on Debian it installs spin and a C compiler if they are missing.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path"
	"strings"
	"syscall"
	"time"

	"catbird/test/servers"
)

func main() { os.Exit(command(os.Args[1:])) }

const usage = `usage: model [-long] [-trail] [pattern ...]

Patterns select runs by name, such as 'claim*' or '*NOFENCE'. Default: all.
`

func command(args []string) int {
	flags := flag.NewFlagSet("model", flag.ContinueOnError)
	flags.Usage = func() { fmt.Fprint(flags.Output(), usage); flags.PrintDefaults() }
	dir := flags.String("dir", "docs/model", "directory of the models")
	long := flags.Bool("long", false, "also run the larger, exhaustive runs, which take minutes and up to 9 GB each")
	trail := flags.Bool("trail", false, "print the steps that lead to each failure")
	if err := flags.Parse(args); err != nil {
		return 2
	}
	selected, err := selectRuns(flags.Args(), *long)
	if err != nil {
		fmt.Fprintln(os.Stderr, "model:", err)
		return 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := installTools(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "model:", err)
		return 2
	}
	c := checker{models: *dir, compiler: compiler()}
	if *trail {
		c.trail = os.Stdout
	}
	return c.checkAll(ctx, os.Stdout, selected)
}

// selectRuns returns the runs whose names match a pattern. Without patterns it returns all short
// runs, plus the long ones if long is true.
func selectRuns(patterns []string, long bool) ([]run, error) {
	var out []run
	for _, r := range allRuns() {
		if len(patterns) == 0 && r.long && !long {
			continue
		}
		ok := len(patterns) == 0
		for _, p := range patterns {
			matched, err := path.Match(p, r.name)
			if err != nil {
				return nil, fmt.Errorf("%q: %w", p, err)
			}
			ok = ok || matched
		}
		if ok {
			out = append(out, r)
		}
	}
	if len(out) == 0 {
		return nil, errors.New("no run matches")
	}
	return out, nil
}

func compiler() string { return cmp.Or(os.Getenv("CC"), "gcc") }

// installTools installs spin and a C compiler if they are missing.
func installTools(ctx context.Context) error {
	var missing []string
	if _, err := exec.LookPath("spin"); err != nil {
		missing = append(missing, "spin")
	}
	if _, err := exec.LookPath(compiler()); err != nil {
		missing = append(missing, "gcc", "libc6-dev")
	}
	return servers.InstallPackages(ctx, os.Stderr, missing, errors.New("spin and a C compiler are needed (apt-get install spin gcc libc6-dev)"))
}

// checkAll checks the selected runs one after another and returns the exit code.
func (c *checker) checkAll(ctx context.Context, out io.Writer, selected []run) int {
	unexpectedRuns := 0
	for _, r := range selected {
		began := time.Now()
		res, err := c.check(ctx, r)
		if ctx.Err() != nil {
			return 2
		}
		if err != nil {
			fmt.Fprintf(out, "%-6s %-28s %v\n", "WRONG", r.name, err)
			unexpectedRuns++
			continue
		}
		status := "ok"
		if why := r.unexpected(res); why != "" {
			status = "WRONG"
			unexpectedRuns++
			res.found += " (" + why + ")"
		}
		fmt.Fprintf(out, "%-6s %-28s %-20s %11d states %6.1fs %6d MB  %s\n",
			status, r.name, res.found, res.states, time.Since(began).Seconds(), res.megabytes, strings.Join(r.flags(), " "))
	}
	if unexpectedRuns > 0 {
		fmt.Fprintf(out, "%d of %d runs have an unexpected result\n", unexpectedRuns, len(selected))
		return 1
	}
	return 0
}
