package telemetry

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"catbird/internal/printable"
)

// LevelTrace is below debug, for events about single messages.
const LevelTrace = slog.LevelDebug - 4

// The formats of [NewLogger].
const (
	FormatJSON = "json"
	FormatText = "text"
)

// ComponentKey is the attribute that names the component of a logger. It selects the logger's
// level.
const ComponentKey = "component"

// Levels hold the log level of each component. The zero value is info for all.
type Levels struct {
	base      slog.Level
	component map[string]slog.Level
}

// ParseLevels parses a list such as "info" or "info,actor=debug,router=warn". A component's level
// also applies to its subcomponents: actor includes actor.journal. An empty list means info.
func ParseLevels(spec string) (Levels, error) {
	l := Levels{component: map[string]slog.Level{}}
	if strings.TrimSpace(spec) == "" {
		return l, nil
	}
	baseSet := false
	for part := range strings.SplitSeq(spec, ",") {
		name, text, named := strings.Cut(strings.TrimSpace(part), "=")
		if !named {
			name, text = "", name
		}
		level, ok := parseLevel(text)
		switch {
		case !ok:
			return Levels{}, fmt.Errorf("%q is not a level (trace, debug, info, warn, error)", text)
		case named && name == "":
			return Levels{}, fmt.Errorf("%q does not name a component", part)
		case named && !slices.Contains(components, strings.SplitN(name, ".", 2)[0]):
			return Levels{}, fmt.Errorf("%q is not a component (%s)", name, strings.Join(components, ", "))
		case named:
			l.component[name] = level
		case baseSet:
			return Levels{}, fmt.Errorf("%q sets the default level a second time", part)
		default:
			l.base, baseSet = level, true
		}
	}
	return l, nil
}

// components are the names that ParseLevels accepts.
var components = []string{
	"actor", "app", "auth", "cluster", "delivery", "events", "housekeeping", "operator", "peer", "postgres", "router", "sqlite", "traces",
}

func parseLevel(s string) (slog.Level, bool) {
	switch strings.ToLower(s) {
	case "trace":
		return LevelTrace, true
	case "debug":
		return slog.LevelDebug, true
	case "info":
		return slog.LevelInfo, true
	case "warn", "warning":
		return slog.LevelWarn, true
	case "error":
		return slog.LevelError, true
	default:
		return 0, false
	}
}

// Of returns the level of a component; "" stands for loggers without one.
func (l Levels) Of(component string) slog.Level {
	for name := component; name != ""; {
		if level, ok := l.component[name]; ok {
			return level
		}
		cut := strings.LastIndexByte(name, '.')
		if cut < 0 {
			break
		}
		name = name[:cut]
	}
	return l.base
}

// NewLogger returns a logger that writes to w in the given format. An unknown format means JSON.
// Control characters and other invisible characters are escaped. In systemd's journal, each line has
// the priority of its level.
func NewLogger(w io.Writer, levels Levels, format string) *slog.Logger {
	if isJournal(w) {
		w = priorityWriter{w}
	}
	w = printable.NewWriter(w)
	opts := &slog.HandlerOptions{Level: LevelTrace, ReplaceAttr: replaceTraceLevel}
	var h slog.Handler = slog.NewJSONHandler(w, opts)
	if format == FormatText {
		h = slog.NewTextHandler(w, opts)
	}
	control := newLevelControl(levels)
	return slog.New(&componentHandler{next: h, control: control, level: control.levelOf("")})
}

// replaceTraceLevel writes the name of the trace level, which slog does not define.
func replaceTraceLevel(groups []string, a slog.Attr) slog.Attr {
	if len(groups) > 0 || a.Key != slog.LevelKey {
		return a
	}
	if level, ok := a.Value.Any().(slog.Level); ok && level <= LevelTrace {
		a.Value = slog.StringValue("TRACE")
	}
	return a
}

// componentHandler drops records below the level of the logger's component, which was set by With.
type componentHandler struct {
	next    slog.Handler
	control *LevelControl
	level   *slog.LevelVar
	nested  bool // in a group, where ComponentKey has no special meaning
}

// Enabled implements slog.Handler.
func (h *componentHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.level.Level()
}

// Handle implements slog.Handler.
func (h *componentHandler) Handle(ctx context.Context, r slog.Record) error {
	return h.next.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h *componentHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := *h
	c.next = h.next.WithAttrs(attrs)
	for _, a := range attrs {
		if a.Key == ComponentKey && !h.nested {
			c.level = h.control.levelOf(a.Value.String())
		}
	}
	return &c
}

// WithGroup implements slog.Handler.
func (h *componentHandler) WithGroup(name string) slog.Handler {
	if name == "" {
		return h
	}
	c := *h
	c.next, c.nested = h.next.WithGroup(name), true
	return &c
}
