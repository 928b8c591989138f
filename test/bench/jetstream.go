package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// jetStream runs the binary that is built from test/bench/jetstream.
type jetStream struct{ binary string }

// buildModule builds test/bench/NAME, which is a separate module, and returns the binary's path.
func (s *suite) buildModule(ctx context.Context, name string) (binary string, err error) {
	root, err := commandOutput(ctx, "", nil, "go", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return "", err
	}
	return s.path(name), s.build(ctx, filepath.Join(string(bytes.TrimSpace(root)), "test/bench", name), s.path(name), ".")
}

// run starts a server and publishes messages for d.
func (js jetStream) run(ctx context.Context, d time.Duration) (out sample, err error) {
	dir, err := os.MkdirTemp("", "catbird-jetstream-")
	if err != nil {
		return out, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	ctx, cancel := context.WithCancel(ctx)
	server := exec.CommandContext(ctx, js.binary, "serve", "-dir", dir)
	server.Stderr = os.Stderr
	stdout, err := server.StdoutPipe()
	if err != nil {
		cancel()
		return out, err
	}
	if err := server.Start(); err != nil {
		cancel()
		return out, fmt.Errorf("start JetStream: %w", err)
	}
	defer func() {
		cancel()
		_ = server.Wait() // it was killed
	}()
	var address struct{ URL string }
	if err := json.NewDecoder(io.LimitReader(stdout, 4096)).Decode(&address); err != nil {
		return out, fmt.Errorf("read the address of JetStream: %w", err)
	}
	text, err := commandOutput(ctx, "", nil, js.binary, "load", "-url", address.URL, "-duration", d.String())
	if err != nil {
		return out, err
	}
	var result struct {
		PerSecond, P99 float64
		Failed         int
		Error          string
	}
	err = json.Unmarshal(text, &result)
	return sample{rate: result.PerSecond, p99: result.P99, errors: result.Failed, firstErr: result.Error}, err
}
