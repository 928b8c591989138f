package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// checker runs models with spin.
type checker struct {
	models   string // directory
	compiler string
	// trail receives the steps that lead to a failure. It may be nil.
	trail io.Writer
}

// result is the result of a run.
type result struct {
	errors    int
	found     string // "holds", or the kind of failure
	states    int64
	megabytes int64
	partial   string // why the search was not exhaustive, or "" if it was
}

// check runs r. It returns an error if that is not possible; a failure of the model is not an error.
func (c *checker) check(ctx context.Context, r run) (result, error) {
	dir, err := os.MkdirTemp("", "catbird-model-")
	if err != nil {
		return result{}, fmt.Errorf("create a directory: %w", err)
	}
	defer os.RemoveAll(dir)
	text, err := os.ReadFile(filepath.Join(c.models, r.model+".pml"))
	if err != nil {
		return result{}, fmt.Errorf("read the model: %w", err)
	}
	if err := os.WriteFile(filepath.Join(dir, modelFile), text, 0o600); err != nil {
		return result{}, fmt.Errorf("copy the model: %w", err)
	}
	if _, err := runCommand(ctx, dir, "spin", append(r.flags(), "-a", modelFile)...); err != nil {
		return result{}, err
	}
	if _, err := runCommand(ctx, dir, c.compiler, append(r.compilerFlags(), "-o", "pan", "pan.c")...); err != nil {
		return result{}, err
	}
	limited, cancel := context.WithTimeout(ctx, r.timeout())
	defer cancel()
	out, err := runCommand(limited, dir, "./pan", r.panFlags()...)
	if limited.Err() != nil {
		return result{}, fmt.Errorf("not complete after %v", r.timeout())
	}
	if err != nil && len(out) == 0 {
		return result{}, err
	}
	res, err := parse(out)
	if err != nil {
		return result{}, err
	}
	if c.trail != nil && res.errors > 0 {
		steps, err := runCommand(ctx, dir, "spin", append(r.flags(), "-t", "-p", "-g", "-l", modelFile)...)
		if err != nil {
			return result{}, err
		}
		if _, err := fmt.Fprintf(c.trail, "%s: %s\n%s", r.name, res.found, steps); err != nil {
			return result{}, fmt.Errorf("print the steps: %w", err)
		}
	}
	return res, nil
}

// modelFile is the name of the model in the directory of a run.
const modelFile = "model.pml"

// runCommand runs a program in dir and returns its output, even if it fails.
func runCommand(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	cmd.WaitDelay = 5 * time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		return out, fmt.Errorf("%s: %w: %s", name, err, firstLine(out))
	}
	return out, nil
}

func firstLine(out []byte) string {
	line, _, _ := bytes.Cut(bytes.TrimSpace(out), []byte("\n"))
	return string(line)
}

var (
	errorsFound  = regexp.MustCompile(`errors: (\d+)`)
	statesStored = regexp.MustCompile(`(?m)^\s*([\d.e+]+) states, stored`)
	memoryUsed   = regexp.MustCompile(`(?m)^\s*([\d.]+)\s+total actual memory usage`)
)

// failures are the kinds of failures in the output of pan.
var failures = []string{"assertion violated", "invalid end state", "acceptance cycle", "non-progress cycle"}

// parse parses the output of pan.
func parse(out []byte) (result, error) {
	text := string(out)
	m := errorsFound.FindStringSubmatch(text)
	if m == nil {
		return result{}, fmt.Errorf("the output of pan has no number of errors: %s", firstLine(out))
	}
	res := result{found: "holds"}
	var err error
	if res.errors, err = strconv.Atoi(m[1]); err != nil {
		return result{}, fmt.Errorf("parse the number of errors: %w", err)
	}
	if m := statesStored.FindStringSubmatch(text); m != nil {
		n, err := strconv.ParseFloat(m[1], 64) // large numbers have an exponent, such as 1.2e+07
		if err != nil {
			return result{}, fmt.Errorf("parse the number of states: %w", err)
		}
		res.states = int64(n)
	}
	if m := memoryUsed.FindStringSubmatch(text); m != nil {
		n, err := strconv.ParseFloat(m[1], 64)
		if err != nil {
			return result{}, fmt.Errorf("parse the memory usage: %w", err)
		}
		res.megabytes = int64(n)
	}
	for _, bad := range []string{"max search depth too small", "reached -DMEMLIM bound", "out of memory"} {
		if strings.Contains(text, bad) {
			res.partial = bad
		}
	}
	if res.errors == 0 {
		return res, nil
	}
	first, _, _ := strings.Cut(text[strings.Index(text, "pan:")+1:], "\n")
	for _, kind := range failures {
		if strings.Contains(first, kind) {
			res.found = kind
			return res, nil
		}
	}
	return result{}, errors.New("unknown kind of failure: " + first)
}
