package server

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
	"catbird/router/admin"
	"catbird/server/files"
)

var errNotReady = conversation.NewError(conversation.Unavailable, "this node is not ready")

// fileStatus returns the latest status of the store for files. It is empty if there is no store.
func (s *Server) fileStatus() files.Status {
	if s.files == nil {
		return files.Status{}
	}
	return s.files.Status()
}

// checkFiles adds the store for files to the health checks. The node stays ready, because messages work without it.
func (s *Server) checkFiles(c *healthChecks) {
	status := s.fileStatus()
	c.problems = append(c.problems, status.Problems()...)
	switch {
	case s.files == nil:
		c.Files = "not configured"
	case status.Failure != "":
		c.Files = string(files.Unusable)
	case status.State == files.Owned:
		c.Files = healthy
	default:
		c.Files = string(status.State)
	}
}

func (s *Server) registerFileMetrics() error {
	collectors := []prometheus.Collector{prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "file_store_strays", Help: "Files without a record in the database, as the last sweep found them.",
	}, func() float64 { return float64(s.fileStatus().Strays) })}
	for cause, applies := range map[string]func(files.Status) bool{
		"unusable":      func(f files.Status) bool { return f.Failure != "" },
		"foreign":       func(f files.Status) bool { return f.State == files.Foreign },
		"resuming":      func(f files.Status) bool { return f.State == files.Resuming },
		"contested":     func(f files.Status) bool { return f.State == files.Contested },
		"sweep_refused": files.Status.SweepRefused,
	} {
		collectors = append(collectors, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "file_store_blocked", Help: "1 while this cause stops uploads or deletions in the store for files.", ConstLabels: prometheus.Labels{"cause": cause},
		}, func() float64 {
			if applies(s.fileStatus()) {
				return 1
			}
			return 0
		}))
	}
	for _, c := range collectors {
		if err := s.registry.Register(c); err != nil {
			return fmt.Errorf("registering the metrics of the files: %w", err)
		}
	}
	return nil
}

// adminFiles gives the admin API access to the store for files.
type adminFiles struct{ s *Server }

// Status implements [admin.Files].
func (a adminFiles) Status() admin.FilesStatus {
	if a.s.files == nil {
		return admin.FilesStatus{State: "not configured", Problems: []string{}}
	}
	f := a.s.files.Status()
	return admin.FilesStatus{
		State: string(f.State), Problems: append([]string{}, f.Problems()...), HeldUntil: f.HeldUntil.UTC(),
		LastSweep: admin.Sweep{Files: f.Files, Strays: f.Strays, Refused: f.SweepRefused()},
	}
}

// Take implements [admin.Files].
func (a adminFiles) Take(ctx context.Context, force bool) error {
	if err := a.ready(); err != nil {
		return err
	}
	_, err := a.s.files.Take(ctx, force)
	a.s.wake.expiredFiles.Fire()
	if err == nil {
		a.s.record.Sync(ctx, recordLoadTimeout)
	}
	return explainFileError(err)
}

// Sweep implements [admin.Files].
func (a adminFiles) Sweep(ctx context.Context, confirmed int64) (admin.Sweep, error) {
	if err := a.ready(); err != nil {
		return admin.Sweep{}, err
	}
	result, err := a.s.fileCleaner.sweep(ctx, a.s.files, confirmed)
	return admin.Sweep(result), explainFileError(err)
}

func (a adminFiles) ready() error {
	switch {
	case a.s.files == nil:
		return conversation.NewError(conversation.InvalidRequest, "this node has no store for files; set S3_BUCKET")
	case a.s.State() == Joining:
		return errNotReady
	default:
		return nil
	}
}

// explainFileError passes the cause on to the operator.
func explainFileError(err error) error {
	switch {
	case err == nil || conversation.CodeOf(err) != "":
		return err
	case errors.Is(err, files.ErrNotOwned):
		return conversation.NewError(conversation.InvalidRequest, "%v", err)
	default:
		return conversation.NewError(conversation.Unavailable, "%v", err)
	}
}
