package main

import (
	"context"
	"time"

	"catbird/router/admin"
)

type jobsCmd struct{ nodeChoice }

// Run lists the background jobs of the nodes.
func (c *jobsCmd) Run(ctx context.Context, t *tool) error {
	results, err := onNodes(ctx, t, c.nodeChoice, t.timeoutOr(requestTimeout), func(_ admin.Member, node *admin.Client) (admin.Jobs, error) {
		return node.Jobs(ctx)
	})
	if err != nil {
		return err
	}
	return writeResults(t, results, func(out table, answered []nodeResult[admin.Jobs]) {
		out.row("NODE", "JOB", "EVERY", "LAST RUN", "TOOK", "RESULT")
		for _, r := range answered {
			for _, job := range r.Value.Jobs {
				every := formatSeconds(job.EverySeconds)
				if job.OnePerCluster {
					every += " on one node"
				}
				started, took, result := describeLastRun(job)
				out.row(r.Node, job.Name, every, started, took, result)
			}
		}
	})
}

func describeLastRun(job admin.Job) (started, took, result string) {
	started, took, result = "-", "-", "-"
	if run := job.LastRun; run != nil {
		started, took, result = formatTime(run.StartedAt), formatSeconds(run.Seconds), "ok"
		if run.Error != "" {
			return started, took, "failed: " + run.Error
		}
	}
	if job.Running {
		result = "running"
	}
	return started, took, result
}

func formatSeconds(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(time.Millisecond).String()
}
