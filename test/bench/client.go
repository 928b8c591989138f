package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
)

// clientCatchUp runs a benchmark of the TypeScript client, which prints its own figures.
func (*suite) clientCatchUp(ctx context.Context) ([]result, error) {
	cmd := exec.CommandContext(ctx, "make", "--no-print-directory", "bench-catchup")
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	err := cmd.Run()
	if _, failed := errors.AsType[*exec.ExitError](err); err != nil && !failed {
		return nil, err
	}
	return []result{{Name: "CPU time for 5,000 messages / release 0.3", Catbird: "see above", Baseline: "-", Target: "<= 1/3", Met: err == nil}}, nil
}
