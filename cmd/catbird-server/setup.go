package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"catbird/server/config"
	"catbird/server/setup"
)

type setupCmd struct {
	Check    string `arg:"" enum:"settings,plausible,ask,ports,domain,ready,settled" help:"settings: they are valid. plausible: none that has changed looks like a mistake. ask: ask for those of a first installation, and print the answers. ports: they are free. domain: it leads to this machine. ready: the node serves requests. settled: it has a certificate, or has failed to get one."`
	File     string `arg:"" help:"Settings in the form of /etc/catbird/catbird.env, or - for standard input."`
	Replaces int    `name:"replaces" placeholder:"PID" help:"Count the ports of this process as free."`
	Previous string `name:"previous" placeholder:"FILE" help:"The settings before the change. The file need not exist."`
}

// Run runs one check. It ignores the settings in its own environment.
func (c *setupCmd) Run(ctx context.Context, s streams) error {
	text, err := c.read()
	if err != nil {
		return err
	}
	vars := config.ParseEnvFile(text)
	if c.Check == "settings" {
		if err := checkNames(s, text, vars); err != nil {
			return &usageError{err}
		}
	}
	cfg, err := config.FromVars(vars)
	if err != nil {
		return &usageError{err}
	}
	if err := prepareConfig(&cfg); err != nil {
		return err
	}
	switch c.Check {
	case "plausible":
		return c.checkPlausible(&cfg)
	case "ask":
		signal.Reset(os.Interrupt, syscall.SIGTERM) // ctx cannot end a read from the terminal
		answers, err := setup.Ask(os.Stdin, s.err, vars)
		fmt.Fprint(s.out, answers)
		return err
	case "ports":
		return setup.CheckPorts(ctx, &cfg, c.Replaces)
	case "domain":
		return setup.CheckDomain(ctx, cfg.Site)
	case "ready":
		return setup.CheckReady(ctx, &cfg)
	case "settled":
		return setup.CheckSettled(ctx, &cfg)
	}
	return nil
}

// checkPlausible accepts what the previous settings already had, so that it never holds up an upgrade.
func (c *setupCmd) checkPlausible(cfg *config.Config) error {
	doubts := cfg.Implausible()
	previous, _ := config.ReadEnvFile(c.Previous) // otherwise, every value is new
	for name, value := range previous {
		if old, err := config.FromVars(map[string]string{name: value}); err == nil {
			doubts = slices.DeleteFunc(doubts, func(doubt string) bool { return slices.Contains(old.Implausible(), doubt) })
		}
	}
	if len(doubts) > 0 {
		return &usageError{errors.New(strings.Join(doubts, "; "))}
	}
	return nil
}

func (c *setupCmd) read() (string, error) {
	if c.File == "-" {
		text, err := io.ReadAll(os.Stdin)
		return string(text), err
	}
	text, err := os.ReadFile(c.File)
	return string(text), err
}

// withoutEquals matches a line such as "PRIVATE_SERVICE: true", which systemd skips.
var withoutEquals = regexp.MustCompile(`(?m)^[ \t]*([A-Z0-9_]+)\b[^=\n]*$`)

func checkNames(s streams, text string, vars map[string]string) error {
	for _, line := range withoutEquals.FindAllStringSubmatch(text, -1) {
		if slices.Contains(config.Vars(), line[1]) {
			return fmt.Errorf("%[1]s: write its line as %[1]s=value", line[1])
		}
	}
	unknown, err := config.CheckNames(slices.Sorted(maps.Keys(vars)))
	for _, name := range unknown {
		warn(s, "%.100q is not a setting of Catbird: see docs/settings.md", name)
	}
	return err
}
