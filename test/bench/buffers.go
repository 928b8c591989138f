package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
)

// growthTest returns a benchmark that runs a test of package growth, which prints its own figures.
func growthTest(test, name, target string) func(*suite, context.Context) ([]result, error) {
	return func(_ *suite, ctx context.Context) ([]result, error) {
		cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-timeout=30m", "-v", "-run=^("+test+")$", "catbird/test/growth")
		cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
		err := cmd.Run()
		if _, failed := errors.AsType[*exec.ExitError](err); err != nil && !failed {
			return nil, err
		}
		return []result{{Name: name, Catbird: "see above", Baseline: "-", Target: target, Met: err == nil}}, nil
	}
}
