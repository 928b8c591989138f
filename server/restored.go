package server

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/persistence"
	"catbird/persistence/filecopy"
	"catbird/router/admin"
	"catbird/server/decisions"
)

const (
	// A node looks for this many random files after each interval. catbirdctl check looks for all.
	sampledFiles   = 10
	sampleInterval = time.Minute
	// resampleInterval applies while files are missing, so that the report ends soon after an import.
	resampleInterval = 5 * time.Second
	filesAreGone     = "most files that the database lists are missing: check S3_BUCKET and DATA_DIR, and run catbird-server import-files"
)

// sampleFiles notices that a restore or a move has left the files behind. It returns the pause before the next sample.
func (s *Server) sampleFiles(ctx context.Context) (time.Duration, error) {
	checked, missing, err := filecopy.Sample(ctx, s.store, s.blobs, sampledFiles)
	if gone := 2*missing > checked; err == nil && !s.filesGone.Swap(gone) && gone {
		s.log.Error(filesAreGone, "checked", checked, "missing", missing)
	}
	if s.filesGone.Load() {
		return resampleInterval, err
	}
	return sampleInterval, err
}

// restoreKinds are the values of the label kind, in the order of [Server.restoreProblems].
var restoreKinds = [...]string{"record_unsaved", "record_unapplied", "files_missing"}

// restoreProblems returns what the last restore has lost, and what the next one would.
func (s *Server) restoreProblems() (problems [len(restoreKinds)][]string) {
	problems[0], problems[1] = s.record.Problems()
	if s.recordUnread.Load() {
		problems[1] = append(problems[1], decisions.ErrUnread.Error())
	}
	if s.filesGone.Load() {
		problems[2] = []string{filesAreGone}
	}
	return problems
}

func (s *Server) checkRestore(c *healthChecks) {
	problems := s.restoreProblems()
	for _, p := range problems {
		c.problems = append(c.problems, p...)
	}
	switch {
	case !s.recorded:
		c.Record = "not configured"
	case len(problems[0])+len(problems[1]) > 0:
		c.Record = unhealthy
	default:
		c.Record = healthy
	}
}

func (s *Server) registerRestoreMetrics() error {
	for i, kind := range restoreKinds {
		err := s.registry.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "restore_problems", Help: "Problems with the files after a restore, or with the record of bans and erasures.",
			ConstLabels: prometheus.Labels{"kind": kind},
		}, func() float64 { return float64(len(s.restoreProblems()[i])) }))
		if err != nil {
			return fmt.Errorf("registering the metric of restores: %w", err)
		}
	}
	return nil
}

// checkedFiles adds the files to the integrity check of a store.
type checkedFiles struct {
	admin.Store
	node *Server
}

// Integrity implements [admin.Store].
func (c checkedFiles) Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error) {
	found, err := c.Store.Integrity(ctx, since)
	if err == nil {
		found.MissingFiles, err = filecopy.FindMissing(ctx, c.node.store, c.node.blobs, since)
		err = explainFileError(err)
	}
	if err == nil && c.node.filesGone.Load() { // so that /health agrees with the check
		_, _ = c.node.sampleFiles(ctx) // after a failure, the job tries again
	}
	return found, err
}
