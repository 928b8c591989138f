package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"catbird/router/admin"
)

// rollBack sends a change that turns actors off to all nodes at once, so that no slow or dead node holds up the others.
func rollBack(ctx context.Context, t *tool, change admin.FlagChange, v admin.ClusterView, entry *admin.Client) error {
	flags, errs := make([]admin.Flags, len(v.Members)), make([]error, len(v.Members))
	var requests sync.WaitGroup
	for i, m := range v.Members {
		requests.Go(func() { flags[i], errs[i] = setFlagsOn(ctx, change, m, v, entry) })
	}
	requests.Wait()
	done := []nodeFlags{}
	var failure error
	for i, m := range v.Members {
		if errs[i] != nil {
			failure = errors.Join(failure, fmt.Errorf("node %s: %w", m.Name, errs[i]))
		} else {
			done = append(done, nodeFlags{Node: m.Name, Flags: flags[i]})
		}
	}
	if failure != nil {
		failure = fmt.Errorf("flags changed on %d of %d nodes: %w", len(done), len(v.Members), failure)
	}
	if len(done) == 0 {
		return failure
	}
	return errors.Join(failure, write(t, done, writeNodeFlags), t.warn(rollbackWarnings(done)))
}

// rollbackWarnings says in which cases a restart would still undo a rollback.
func rollbackWarnings(done []nodeFlags) (warnings []string) {
	for _, f := range done {
		if f.Rollback == nil {
			warnings = append(warnings, "the release of "+f.Node+" forgets a rollback when it restarts: also set ENABLE_ACTOR_SYSTEM=false there")
		}
	}
	stored := func(f nodeFlags) bool { return f.Rollback != nil && !f.Rollback.Unsaved }
	if len(warnings) < len(done) && !slices.ContainsFunc(done, stored) {
		warnings = append(warnings, "actors are off, but the database has not stored the rollback yet. "+
			"Until it has, keep a node running, or set ENABLE_ACTOR_SYSTEM=false")
	}
	return warnings
}

// writeRollbacks writes a line for each node that has a rollback.
func writeRollbacks(w io.Writer, v admin.ClusterView) (err error) {
	for _, m := range v.Members {
		if m.Rollback != nil {
			err = errors.Join(err, printLine(w, "%s: %s", m.Name, explainRollback(*m.Rollback, m.ActorsEnabled)))
		}
	}
	return err
}

// explainRollback says what a rollback means for a node whose actors are on or off.
func explainRollback(r admin.Rollback, on bool) string {
	rollback := "the rollback of " + r.At.UTC().Format(time.RFC3339)
	if r.Unsaved {
		rollback += " (not stored yet)"
	}
	var text string
	switch {
	case r.Ended:
		text = "its settings decide, because it has started with ENABLE_ACTOR_SYSTEM=false after " + rollback + ", which still holds for new nodes"
	case on:
		text = "a restart turns actors off again because of " + rollback
	default:
		text = "actors are off because of " + rollback
	}
	return text + ". To end it, run: catbirdctl flags set --all --actor-system"
}
