package harness

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/alecthomas/kong"

	"catbird/server"
	"catbird/server/config"
	"catbird/server/telemetry"
)

// localRunner runs a node in this process, and emulates SIGTERM and SIGKILL.
type localRunner struct {
	node *Node
	log  *localLog
	stop sync.Once
}

func startLocal(ctx context.Context, n *Node, nc NodeConfig, store *localStore) (_ runner, err error) {
	var o server.Options
	if nc.options != nil {
		o = *nc.options
	} else if o.Config, err = parseEnv(nc.Env); err == nil && o.Config.Embedded() {
		o.Store, err = store.open(ctx, &o.Config)
	}
	if err != nil {
		return nil, err
	}
	levels, err := telemetry.ParseLevels(o.Config.Log.Level)
	if err != nil {
		return nil, err
	}
	l := &localRunner{node: n, log: &localLog{node: n}}
	logger := telemetry.NewLogger(l.log, levels, telemetry.FormatJSON)
	if o.Logger != nil {
		logger = slog.New(slog.NewMultiHandler(o.Logger.Handler(), logger.Handler()))
	}
	o.Logger = logger
	if n.Server, err = server.New(ctx, o); err != nil {
		return nil, err
	}
	return l, n.Server.Start(ctx)
}

// parseEnv returns the settings that a node reads from env.
func parseEnv(env []string) (cfg config.Config, err error) {
	parser, err := kong.New(&cfg, config.DecimalNumbers(), kong.Exit(func(int) {}))
	if err != nil {
		return cfg, err
	}
	values := map[string]string{}
	for _, setting := range env {
		name, value, _ := strings.Cut(setting, "=")
		values[name] = value
	}
	var args []string
	for _, flag := range parser.Model.Flags {
		for _, name := range flag.Tag.Envs {
			if value, ok := values[name]; ok {
				args = append(args, "--"+flag.Name+"="+value)
			}
		}
		flag.Tag.Envs, flag.Envs = nil, nil // ignore the environment of this process
	}
	_, err = parser.Parse(args)
	return cfg, err
}

func (l *localRunner) signal(sig syscall.Signal) error {
	switch sig {
	case syscall.SIGTERM:
		go l.stop.Do(func() {
			code := 0
			if err := l.node.Server.Stop(context.Background()); err != nil {
				l.node.log([]byte(err.Error() + "\n")) // as the program does
				code = 1
			}
			l.node.end(code)
		})
	case syscall.SIGKILL:
		l.log.closed.Store(true)
		l.node.Server.Kill()
		l.stop.Do(func() { l.node.end(-1) })
	default:
		return errors.ErrUnsupported
	}
	return nil
}

// localLog receives the log of an in-process node. It discards lines after SIGKILL.
type localLog struct {
	node   *Node
	closed atomic.Bool
}

// Write implements io.Writer. The logger calls it once for each line.
func (l *localLog) Write(line []byte) (int, error) {
	if l.closed.Load() {
		return len(line), nil
	}
	if l.node.logFile != nil {
		_, _ = l.node.logFile.Write(line) // the file may be closed
	}
	l.node.log(bytes.TrimSpace(line))
	return len(line), nil
}

// localStore is the embedded database that the nodes of this process share.
type localStore struct {
	mu    sync.Mutex
	store server.Store
}

func (s *localStore) open(ctx context.Context, cfg *config.Config) (_ server.Store, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store == nil {
		s.store, err = server.OpenStore(ctx, cfg, slog.New(slog.DiscardHandler))
	}
	return s.store, err
}

func (s *localStore) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.store == nil {
		return nil
	}
	store := s.store
	s.store = nil
	return store.Close()
}
