package main

import (
	"errors"
	"io"
	"slices"
	"time"

	"catbird/router/admin"
)

// rollbackWarnings warns if a restart of all nodes would still undo a rollback.
func rollbackWarnings(done []nodeFlags) []string {
	if len(done) == 0 || slices.ContainsFunc(done, func(f nodeFlags) bool { return f.Rollback != nil && !f.Rollback.Unsaved }) {
		return nil
	}
	return []string{"actors are off, but the database has not stored the rollback yet. Until it has, keep a node running, or set ENABLE_ACTOR_SYSTEM=false"}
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
