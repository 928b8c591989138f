package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

var catchUpRatio = regexp.MustCompile(`([\d.]+) ×, at most a third`)

// clientCatchUp runs a benchmark of the TypeScript client, which fails if it misses its target.
func (*suite) clientCatchUp(ctx context.Context) ([]result, error) {
	var out strings.Builder
	cmd := exec.CommandContext(ctx, "make", "--no-print-directory", "bench-catchup")
	cmd.Stdout, cmd.Stderr = io.MultiWriter(&out, os.Stderr), os.Stderr
	err := cmd.Run()
	ratio := catchUpRatio.FindStringSubmatch(out.String())
	if ratio == nil {
		return nil, errors.Join(errors.New("make bench-catchup has printed no result"), err)
	}
	return []result{{Name: "CPU time for a backlog / release 0.3", Catbird: ratio[1], Baseline: "-", Target: "<= 1/3", Met: err == nil}}, nil
}
