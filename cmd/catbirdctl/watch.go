package main

import (
	"context"
	"fmt"
	"time"

	"catbird/internal/ctxwait"
	"catbird/router/admin"
)

const (
	watchTimeout     = 5 * time.Second
	minWatchInterval = 100 * time.Millisecond
)

type watchCmd struct {
	Every time.Duration `name:"every" default:"1s" help:"Interval between updates, at least 100ms."`
}

// Run shows the cluster until ctx is done or a key is pressed. It fails if no node responds
// at the start. If nodes stop responding later, it keeps trying.
func (c *watchCmd) Run(ctx context.Context, t *tool) error {
	if c.Every < minWatchInterval {
		return fmt.Errorf("--every: %v is less than %v", c.Every, minWatchInterval)
	}
	w := watcher{tool: t}
	current := w.update(ctx)
	if current.Err != nil {
		return current.Err
	}
	show := func() error { return printLine(t.out, "%s", current.line()) }
	if t.json {
		show = func() error { return current.writeJSON(t.out) }
	} else if s, ok := openScreen(t.streams); ok {
		defer s.close()
		ctx = s.untilQuit(ctx)
		show = func() error { return s.draw(current.frame) }
	}
	return refresh(ctx, time.Now().Add(c.Every), c.Every, show, func() { current = w.update(ctx) })
}

// refresh calls show, and from the time next on update and show at most once in each interval, until ctx is done.
func refresh(ctx context.Context, next time.Time, interval time.Duration, show func() error, update func()) error {
	for ; ctx.Err() == nil; update() {
		if err := show(); err != nil {
			return fmt.Errorf("writing the output: %w", err)
		}
		if !ctxwait.Sleep(ctx, time.Until(next)) {
			break
		}
		next = time.Now().Add(interval)
	}
	return nil
}

// watcher requests the state of the cluster and keeps the last response.
type watcher struct {
	*tool
	client *admin.Client // nil while not connected
	last   snapshot
}

func (w *watcher) update(ctx context.Context) snapshot {
	view, err := w.request(ctx)
	now := time.Now()
	w.last.At, w.last.Err = now, err
	if err != nil {
		w.client = nil // try another node next time
		return w.last
	}
	w.last.View, w.last.Base, w.last.Seen = view, w.client.BaseURL(), now
	return w.last
}

func (w *watcher) request(ctx context.Context) (v admin.ClusterView, err error) {
	if w.client == nil {
		if w.client, err = w.connect(ctx, w.timeoutOr(watchTimeout)); err != nil {
			return v, err
		}
	}
	return w.client.Cluster(ctx)
}
