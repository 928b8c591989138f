package main

import (
	"errors"
	"io"
	"slices"
	"time"

	"catbird/router/admin"
)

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
