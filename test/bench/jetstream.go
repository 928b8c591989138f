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
type jetStream struct {
	binary string
	rate   float64 // messages a second; 0: as fast as possible
}

// buildModule builds test/bench/NAME, which is a separate module, and returns the binary's path.
func (s *suite) buildModule(ctx context.Context, name string) (binary string, err error) {
	root, err := commandOutput(ctx, "", nil, "go", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return "", err
	}
	return s.path(name), s.build(ctx, filepath.Join(string(bytes.TrimSpace(root)), "test/bench", name), s.path(name), ".")
}

// jetStreamServer is a running server with its own directory.
type jetStreamServer struct {
	URL     string
	dir     string
	process *exec.Cmd
}

// start starts a server. The caller must call close, also after an error.
func (s *jetStreamServer) start(ctx context.Context, binary string) (err error) {
	if s.dir, err = os.MkdirTemp("", "catbird-jetstream-"); err != nil {
		return err
	}
	s.process = exec.CommandContext(ctx, binary, "serve", "-dir", s.dir)
	s.process.Stderr = os.Stderr
	stdout, err := s.process.StdoutPipe()
	if err != nil {
		return err
	}
	if err := s.process.Start(); err != nil {
		return fmt.Errorf("start JetStream: %w", err)
	}
	if err := json.NewDecoder(io.LimitReader(stdout, 4096)).Decode(s); err != nil {
		return fmt.Errorf("read the address of JetStream: %w", err)
	}
	return nil
}

func (s *jetStreamServer) close() error {
	kill(s.process)
	return os.RemoveAll(s.dir)
}

// kill ends a command, if it was started.
func kill(cmd *exec.Cmd) {
	if cmd != nil && cmd.Process != nil {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // it was killed
	}
}

// jetStreamChat is a server and a process with the clients of the benchmark chat.
type jetStreamChat struct {
	server  jetStreamServer
	clients *exec.Cmd
	rounds  io.Writer
	results *json.Decoder
}

// start returns when all consumers exist. They keep their positions in "file" or "memory". The caller must call
// close, also after an error.
func (c *jetStreamChat) start(ctx context.Context, binary, positions string) (err error) {
	if err := c.server.start(ctx, binary); err != nil {
		return err
	}
	c.clients = exec.CommandContext(ctx, binary, "chat", "-url", c.server.URL, "-positions", positions, fmt.Sprint("-conversations=", reduced(chatConversations)))
	c.clients.Stderr = os.Stderr
	if c.rounds, err = c.clients.StdinPipe(); err != nil {
		return err
	}
	stdout, err := c.clients.StdoutPipe()
	if err != nil {
		return err
	}
	if err := c.clients.Start(); err != nil {
		return fmt.Errorf("start the clients of JetStream: %w", err)
	}
	c.results = json.NewDecoder(stdout)
	_, err = c.load(ctx, chatRound{duration: time.Second})
	return err
}

func (c *jetStreamChat) load(_ context.Context, r chatRound) (out chatSample, err error) {
	if _, err = fmt.Fprintln(c.rounds, r.duration.Seconds(), r.rate); err == nil {
		err = c.results.Decode(&out)
	}
	if err != nil {
		return out, fmt.Errorf("run a round on JetStream: %w", err)
	}
	return out, nil
}

func (c *jetStreamChat) used(context.Context) (chatCost, error) {
	p, err := readProcess(c.server.process.Process.Pid)
	return chatCost{nodes: p.own}, err
}

func (c *jetStreamChat) close() error {
	kill(c.clients)
	return c.server.close()
}

// run starts a server and publishes messages for d.
func (js jetStream) run(ctx context.Context, d time.Duration) (out sample, err error) {
	var server jetStreamServer
	defer func() { err = errors.Join(err, server.close()) }()
	if err := server.start(ctx, js.binary); err != nil {
		return out, err
	}
	text, err := commandOutput(ctx, "", nil, js.binary, "load", "-url", server.URL, "-duration", d.String(), "-rate", fmt.Sprint(js.rate),
		fmt.Sprint("-subjects=", reduced(chatConversations)))
	if err != nil {
		return out, err
	}
	var result struct {
		PerSecond, P95, P99 float64
		Failed              int
		Error               string
	}
	err = json.Unmarshal(text, &result)
	return sample{rate: result.PerSecond, p95: result.P95, p99: result.P99, errors: result.Failed, firstErr: result.Error}, err
}
