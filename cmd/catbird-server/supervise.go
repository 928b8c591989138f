package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"catbird/server/config"
	"catbird/server/setup"
	"catbird/server/upkeep"
)

// lastAlertTimeout is how long the alert about a failed node may delay its restart.
const lastAlertTimeout = 30 * time.Second

type superviseCmd struct{}

// Run runs a node and the jobs until the node ends. The container's restart policy decides what follows.
func (superviseCmd) Run(ctx context.Context, s streams) error {
	vars := map[string]string{}
	for _, name := range config.Vars() {
		if value := os.Getenv(name); value != "" {
			vars[name] = value
		}
	}
	scheduled, stopJobs := context.WithCancel(ctx)
	var jobs sync.WaitGroup
	if cfg, err := config.FromVars(vars); err == nil && prepareConfig(&cfg) == nil { // the node reports invalid settings itself
		log, _ := newLogger(s, cfg.Log) // the settings were checked
		defer ignoreHangups(log)()
		jobs.Go(func() { scheduleOf(log, &cfg).Run(scheduled) })
	}
	node := upkeep.Command(ctx, s.out, s.err, "catbird-server", "serve")
	err := node.Run()
	stopJobs()
	jobs.Wait()
	if node.ProcessState.ExitCode() == exitOK {
		return nil
	}
	if vars["ALERT_URL"] != "" {
		limited, cancel := context.WithTimeout(ctx, lastAlertTimeout)
		defer cancel()
		// The check is expected to fail, because the node has ended. It runs only to send the alert.
		_ = upkeep.Command(limited, nil, s.err, append(upkeep.Watch.Command, "--timeout=5s")...).Run()
	}
	if err = fmt.Errorf("the node has ended: %w", err); node.ProcessState.ExitCode() == exitUsage {
		return &usageError{err}
	}
	return err
}

func scheduleOf(log *slog.Logger, cfg *config.Config) upkeep.Schedule {
	log = log.With("component", "housekeeping")
	dir := cfg.Database.DataDir
	return upkeep.Schedule{
		Last:  func(j upkeep.Job) upkeep.Result { return j.Last(dir) },
		Ready: func(ctx context.Context) error { return setup.CheckReady(ctx, cfg) },
		Start: func(ctx context.Context, j upkeep.Job) error {
			watching := j.Name == upkeep.Watch.Name
			if watching && cfg.Alerts.URL == "" {
				return nil
			}
			var output strings.Builder
			err := j.Run(ctx, dir, &output, &output)
			switch exit, exited := errors.AsType[*exec.ExitError](err); {
			case ctx.Err() != nil, watching && (err == nil || exited && exit.ExitCode() == exitFailure): // a check reports its own findings
			case err != nil:
				log.Error("job failed", "job", j.Name, "error", err, "output", output.String())
			default:
				log.Info("job finished", "job", j.Name, "output", output.String())
			}
			return err
		},
	}
}

type jobCmd struct {
	Name string `arg:"" enum:"backup,check" help:"backup or check."`
}

// Run runs a nightly job now.
func (c *jobCmd) Run(ctx context.Context, s streams) error {
	if !upkeep.InContainer() {
		return &usageError{errors.New("this command is for the container: with systemd, run systemctl start catbird-" + c.Name)}
	}
	job := map[string]upkeep.Job{upkeep.Backup.Name: upkeep.Backup, upkeep.Check.Name: upkeep.Check}[c.Name]
	return job.Run(ctx, os.Getenv("DATA_DIR"), s.out, s.err)
}
