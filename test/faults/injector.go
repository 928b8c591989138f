package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/harness"
)

// Window is the period in which a fault affected the cluster.
type Window struct {
	Fault
	From, To time.Duration // on the injector's clock; To is when the cluster had recovered
}

// Event is something that an [Injector] did or observed.
type Event struct {
	At    time.Duration `json:"at"` // on the injector's clock
	Wall  time.Time     `json:"wall"`
	Round int           `json:"round"`
	What  EventKind     `json:"what"`
	Fault *Fault        `json:"fault,omitempty"` // for Begin and End
	Text  string        `json:"text,omitempty"`
}

// EventKind is a kind of [Event].
type EventKind string

// The kinds of events.
const (
	RoundStarted EventKind = "round"     // Text lists the faults
	FaultBegins  EventKind = "begin"     // before the call of Begin
	FaultEnded   EventKind = "end"       // Text is an error that other faults may have caused
	Recovered    EventKind = "recovered" // after a round
	Failed       EventKind = "failed"    // see [Injector.Failures]
)

// Injector causes faults in a cluster, and records them.
type Injector struct {
	cluster *Cluster
	clock   func() time.Duration
	record  func(Event)
	round   int

	windows []Window

	mu       sync.Mutex
	failures []string
}

// NewInjector returns an injector. It reads the time from clock, and calls record for each event,
// possibly concurrently.
func NewInjector(c *Cluster, clock func() time.Duration, record func(Event)) *Injector {
	return &Injector{cluster: c, clock: clock, record: record}
}

// Windows returns the faults so far.
func (i *Injector) Windows() []Window { return i.windows }

// Failures returns descriptions of what the cluster did wrong: it did not recover, or a node
// did not shut down.
func (i *Injector) Failures() []string { return i.failures }

// Run causes the faults of s, one round after another, while more returns true and nothing has
// failed. If ctx is canceled, the current round ends early. All faults are reverted when Run
// returns, unless it returns an error.
func (i *Injector) Run(ctx context.Context, s *Schedule, more func() bool) error {
	for more() && ctx.Err() == nil && len(i.failures) == 0 {
		if err := i.run(ctx, s.Next()); err != nil {
			return err
		}
		ctxwait.Sleep(ctx, s.lease/2) // without faults, for comparison
	}
	return nil
}

// Change calls f to make a planned change, and records the change like a fault.
func (i *Injector) Change(ctx context.Context, change Kind, f func(context.Context) error) error {
	i.round++
	i.event(Event{What: RoundStarted, Text: string(change)})
	w := Window{Fault: Fault{Kind: change}, From: i.clock()}
	if err := f(ctx); err != nil {
		return fmt.Errorf("%s: %w", change, err)
	}
	i.awaitRecovery(ctx, []Window{w})
	return nil
}

// run causes the faults of one round, reverts them, and waits until the cluster has recovered.
func (i *Injector) run(ctx context.Context, r Round) error {
	i.round++
	names := make([]string, len(r.Faults))
	for n, f := range r.Faults {
		names[n] = f.String()
	}
	i.event(Event{What: RoundStarted, Text: fmt.Sprintf("%s, for %v", strings.Join(names, ", "), r.Duration.Round(time.Millisecond))})
	roundOver, cancel := context.WithTimeout(ctx, r.Duration+r.Delays[len(r.Delays)-1])
	defer cancel()
	var all, others sync.WaitGroup // others: all faults that do not stop nodes
	errs, windows := make([]error, len(r.Faults)), make([]Window, len(r.Faults))
	for n, f := range r.Faults {
		if !f.Kind.stopsNodes() {
			others.Add(1)
		}
		all.Go(func() {
			ctxwait.Sleep(ctx, r.Delays[n])
			windows[n] = Window{Fault: f, From: i.clock()}
			errs[n] = i.cause(context.WithoutCancel(ctx), roundOver.Done(), f, &others)
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	i.awaitRecovery(ctx, windows)
	return nil
}

// cause begins a fault and ends it when roundOver is closed.
func (i *Injector) cause(ctx context.Context, roundOver <-chan struct{}, f Fault, others *sync.WaitGroup) error {
	i.event(Event{What: FaultBegins, Fault: &f})
	beginErr := i.cluster.Begin(ctx, f)
	var exit *harness.ExitError
	if beginErr != nil && (f.Kind == Restart || f.Kind == RestartAll) && !errors.As(beginErr, &exit) {
		i.fail(fmt.Sprintf("%s: %v", f, beginErr)) // nodes must shut down despite other faults
	}
	if beginErr != nil && f.Kind.isFailover() {
		i.fail(fmt.Sprintf("%s did not take place: %v", f, beginErr))
	}
	<-roundOver
	if f.Kind.stopsNodes() {
		others.Wait()
	} else {
		defer others.Done()
	}
	endErr := i.end(ctx, f)
	e := Event{What: FaultEnded, Fault: &f}
	if err := errors.Join(beginErr, endErr); err != nil {
		e.Text = err.Error()
	}
	i.event(e)
	if endErr != nil {
		return fmt.Errorf("end %s: %w", f, endErr)
	}
	return nil
}

// end reverts a fault. It retries, because other faults may interfere.
func (i *Injector) end(ctx context.Context, f Fault) error {
	ctx, cancel := context.WithTimeout(ctx, RecoveryTimeout)
	defer cancel()
	for {
		err := i.cluster.End(ctx, f)
		if err == nil || !ctxwait.Sleep(ctx, 200*time.Millisecond) {
			return err
		}
	}
}

// awaitRecovery waits until the cluster has recovered, which ends the windows.
func (i *Injector) awaitRecovery(ctx context.Context, windows []Window) {
	began := i.clock()
	err := i.cluster.awaitRecovery(context.WithoutCancel(ctx))
	now := i.clock()
	if err != nil {
		i.fail(err.Error())
	} else {
		i.event(Event{What: Recovered, Text: fmt.Sprintf("recovered after %v", (now - began).Round(10*time.Millisecond))})
	}
	for _, w := range windows {
		w.To = now
		i.windows = append(i.windows, w)
	}
}

func (i *Injector) fail(text string) {
	i.event(Event{What: Failed, Text: "FAILED: " + text})
	i.mu.Lock()
	defer i.mu.Unlock()
	i.failures = append(i.failures, text)
}

func (i *Injector) event(e Event) {
	e.At, e.Wall, e.Round = i.clock(), time.Now(), i.round
	i.record(e)
}
