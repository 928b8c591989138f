package telemetry

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// LevelControl changes the levels of a logger, and of all loggers derived from it, for a limited time. It is safe for
// concurrent use.
type LevelControl struct {
	configured Levels

	mu      sync.Mutex
	current Levels
	until   time.Time                 // zero while the configured levels apply
	expiry  *time.Timer               // nil while the configured levels apply
	vars    map[string]*slog.LevelVar // by component
}

func newLevelControl(levels Levels) *LevelControl {
	return &LevelControl{configured: levels, current: levels, vars: map[string]*slog.LevelVar{}}
}

// LevelControlOf returns the control of a logger, or nil if the logger is not from [NewLogger].
func LevelControlOf(log *slog.Logger) *LevelControl {
	if h, ok := log.Handler().(*componentHandler); ok {
		return h.control
	}
	return nil
}

// levelOf returns the variable that always has the current level of a component.
func (c *LevelControl) levelOf(component string) *slog.LevelVar {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.vars[component]
	if v == nil {
		v = new(slog.LevelVar)
		v.Set(c.current.Of(component))
		c.vars[component] = v
	}
	return v
}

// Levels returns the current and the configured levels. until is when the configured ones return, or zero.
func (c *LevelControl) Levels() (current, configured Levels, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current, c.configured, c.until
}

// Override applies levels for the duration d. It replaces an earlier override.
func (c *LevelControl) Override(levels Levels, d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.apply(levels)
	var expiry *time.Timer
	expiry = time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.expiry == expiry { // otherwise, the override was replaced while this function waited for the lock
			c.apply(c.configured)
		}
	})
	c.until, c.expiry = time.Now().Add(d), expiry
}

// Reset returns to the configured levels.
func (c *LevelControl) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.apply(c.configured)
}

func (c *LevelControl) apply(levels Levels) {
	if c.expiry != nil {
		c.expiry.Stop()
	}
	c.current, c.until, c.expiry = levels, time.Time{}, nil
	for component, v := range c.vars {
		v.Set(levels.Of(component))
	}
}

// String returns the levels in the form of [ParseLevels].
func (l Levels) String() string {
	parts := []string{levelName(l.base)}
	for _, name := range slices.Sorted(maps.Keys(l.component)) {
		parts = append(parts, name+"="+levelName(l.component[name]))
	}
	return strings.Join(parts, ",")
}

func levelName(level slog.Level) string {
	if level == LevelTrace {
		return "trace"
	}
	return strings.ToLower(level.String())
}
