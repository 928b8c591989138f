package dispatch

import (
	"context"
	"log/slog"

	"catbird/conversation"
)

// requestIDKey is the context key of the request id that another node has sent.
type requestIDKey struct{}

// requestID returns the id of the client's request that ctx belongs to, or "" if there is none.
func (d *Dispatcher) requestID(ctx context.Context) string {
	if id, ok := ctx.Value(requestIDKey{}).(string); ok {
		return id
	}
	if d.cfg.RequestContext == nil {
		return ""
	}
	id, _ := d.cfg.RequestContext(ctx)
	return id
}

// logRequest logs with the id of the client's request.
func (d *Dispatcher) logRequest(ctx context.Context, level slog.Level, msg string, attrs ...slog.Attr) {
	if !d.log.Enabled(ctx, level) {
		return
	}
	if id := d.requestID(ctx); id != "" {
		attrs = append(attrs, slog.String("request_id", id))
	}
	d.log.LogAttrs(ctx, level, msg, attrs...)
}

// loggedPaths are the paths that were already counted and logged for a request.
type loggedPaths struct{ direct, actor bool }

// CountPath counts and logs the path of an operation that does not use Execute.
func (d *Dispatcher) CountPath(ctx context.Context, op conversation.Op, convo string) {
	d.countPath(ctx, op, convo, d.UsesActor(convo))
}

// countPath counts an operation and logs its path: once a minute for each operation at
// level info, so that operators can follow a migration, and otherwise at level debug.
func (d *Dispatcher) countPath(ctx context.Context, op conversation.Op, convo string, actor bool) {
	message, i := "Using legacy database approach for ", 0
	if actor {
		message, i = "Using actor system for ", 1
	}
	level := slog.LevelDebug
	if d.metrics.paths[op][i].count() {
		level = slog.LevelInfo
	}
	if d.log.Enabled(ctx, level) {
		d.logRequest(ctx, level, message+string(op), slog.String("convo", convo))
	}
}

// declarationOf returns the declaration of c. Every command has one.
func declarationOf(c conversation.Command) conversation.Declaration {
	d, _ := conversation.CommandOf(c.Op())
	return d
}
