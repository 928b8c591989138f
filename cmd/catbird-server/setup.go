package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"catbird/server/config"
	"catbird/server/setup"
)

type setupCmd struct {
	Check    string `arg:"" enum:"settings,ask,backups,ports,domain,ready,settled" help:"settings: they are valid. ask: ask for those of a first installation, and print the answers. backups: likewise, but only where the backups go. ports: they are free. domain: it leads to this machine. ready: the node serves requests. settled: it has a certificate, or has failed to get one."`
	File     string `arg:"" help:"Settings in the form of /etc/catbird/catbird.env, or - for standard input."`
	Replaces int    `name:"replaces" placeholder:"PID" help:"Count the ports of this process as free."`
}

// Run runs one check. It ignores the settings in its own environment.
func (c *setupCmd) Run(ctx context.Context, s streams) error {
	text, err := c.read()
	if err != nil {
		return err
	}
	vars := config.ParseEnvFile(text)
	if c.Check == "settings" {
		unknown, err := config.CheckEnvFile(text)
		if err != nil {
			return &usageError{err}
		}
		for _, name := range unknown {
			warn(s, "%.100q is not a setting of Catbird: see docs/settings.md", name)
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
	case "ask", "backups":
		ask := setup.Ask
		if c.Check == "backups" {
			ask = setup.AskBackups
		}
		signal.Reset(os.Interrupt, syscall.SIGTERM) // ctx cannot end a read from the terminal
		answers, err := ask(os.Stdin, s.err, vars)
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

func (c *setupCmd) read() (string, error) {
	if c.File == "-" {
		text, err := io.ReadAll(os.Stdin)
		return string(text), err
	}
	text, err := os.ReadFile(c.File)
	return string(text), err
}
