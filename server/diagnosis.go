package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"net/http"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync"
	"time"

	"catbird/conversation"
	"catbird/router/admin"
	"catbird/router/traffic"
	"catbird/server/config"
	"catbird/server/telemetry"
)

// profileWait is how long a profile may wait for other recordings.
const profileWait = 45 * time.Second

var (
	errProfileRunning = conversation.NewError(conversation.Overloaded, "another recording of this profile is running")
	errStopping       = conversation.NewError(conversation.Unavailable, "the node is stopping")
)

// diagnosis implements [admin.Diagnosis].
type diagnosis struct {
	node    *Server
	log     *slog.Logger
	levels  *telemetry.LevelControl // nil if the logger's level is fixed
	counter traffic.Counter

	stopping chan struct{}
	// stop ends samples and profiles, which would delay the shutdown.
	stop func()
}

func newDiagnosis(s *Server, log *slog.Logger) *diagnosis {
	d := &diagnosis{node: s, log: log.With("component", "operator"), levels: telemetry.LevelControlOf(log), stopping: make(chan struct{})}
	d.stop = sync.OnceFunc(func() { close(d.stopping) })
	return d
}

// untilStop returns a context that is derived from ctx, and is canceled when the node stops.
func (d *diagnosis) untilStop(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-d.stopping:
			cancel(errStopping)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

// Traffic implements [admin.Diagnosis].
func (d *diagnosis) Traffic(ctx context.Context, duration time.Duration) (traffic.Report, error) {
	ctx, release := d.untilStop(ctx)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	report, err := d.counter.Sample(ctx)
	if err != nil {
		return report, conversation.NewError(conversation.Overloaded, "%v", err)
	}
	dispatcher := d.node.cluster.Dispatcher
	for i, row := range report.Conversations {
		if dispatcher.UsesActor(row.ID) { // without a cluster, OwnerName is empty and this node is the owner
			report.Conversations[i].Owner = cmp.Or(dispatcher.OwnerName(row.ID), d.node.cfg.Cluster.NodeName)
		}
	}
	return report, nil
}

// Settings implements [admin.Diagnosis].
func (d *diagnosis) Settings() map[string]string {
	s := d.node
	c, flags := s.cfg, s.cluster.Dispatcher.Flags()
	c.Actors.Enable, c.Actors.RolloutPercent = config.Switch(flags.ActorSystem), flags.RolloutPercent
	c.Policy.MessageRetention = new(s.cfg.Policy.Retention())
	c.Moderation.Private = new(config.Switch(s.moderator.gate.Private()))
	c.Log.Level = d.LogLevel().Level
	shown := c.Shown()
	shown["GOMAXPROCS"], shown["GOMEMLIMIT"] = strconv.Itoa(runtime.GOMAXPROCS(0)), "off"
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		shown["GOMEMLIMIT"] = strconv.FormatInt(limit, 10)
	}
	return shown
}

// Jobs implements [admin.Diagnosis].
func (d *diagnosis) Jobs() []admin.Job { return d.node.jobs.List() }

// LogLevel implements [admin.Diagnosis].
func (d *diagnosis) LogLevel() admin.LogLevel {
	if d.levels == nil {
		return admin.LogLevel{Level: d.node.cfg.Log.Level, Configured: d.node.cfg.Log.Level}
	}
	current, configured, until := d.levels.Levels()
	return admin.LogLevel{Level: current.String(), Configured: configured.String(), Until: until.UTC()}
}

// SetLogLevel implements [admin.Diagnosis].
func (d *diagnosis) SetLogLevel(level string, duration time.Duration) error {
	levels, err := telemetry.ParseLevels(level)
	switch {
	case err != nil:
		return conversation.NewError(conversation.InvalidRequest, "level: %v", err)
	case d.levels == nil:
		return conversation.NewError(conversation.InvalidRequest, "the level of this node's logger is fixed")
	case level == "":
		d.log.Info("log level reset")
		d.levels.Reset()
	default:
		d.levels.Override(levels, duration)
		d.log.Warn("log level changed", "log_level", levels.String(), "duration", duration.String())
	}
	return nil
}

// Profile implements [admin.Diagnosis].
func (d *diagnosis) Profile(ctx context.Context, name string, duration time.Duration) ([]byte, error) {
	ctx, release := d.untilStop(ctx)
	defer release()
	ctx, cancel := context.WithTimeoutCause(ctx, duration+profileWait, errProfileRunning)
	defer cancel()
	profile, err := telemetry.Profile(ctx, name, duration)
	if errors.Is(err, telemetry.ErrUnknownProfile) {
		return nil, conversation.NewError(conversation.InvalidRequest, "%v", err)
	}
	return profile, err
}

// Readiness implements [admin.Diagnosis].
func (d *diagnosis) Readiness(ctx context.Context) admin.Readiness {
	return admin.Readiness(d.node.readiness(ctx))
}

// Metrics implements [admin.Diagnosis].
func (d *diagnosis) Metrics() http.Handler { return d.node.metrics }
