package telemetry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/pprof"
	"time"

	"catbird/internal/ctxwait"
)

// ErrUnknownProfile is returned for a name that Go has no profile for.
var ErrUnknownProfile = errors.New("there is no such profile; use cpu, heap, allocs, goroutine, mutex, block or threadcreate")

// Sampling rates that are cheap enough for a node under load.
const (
	mutexFraction = 10
	blockRate     = time.Millisecond
)

// recorders has one slot for each profile that must be switched on. The switches belong to the process, which may run
// several nodes.
var recorders = map[string]chan struct{}{"cpu": make(chan struct{}, 1), "mutex": make(chan struct{}, 1), "block": make(chan struct{}, 1)}

// Profile returns a profile of this process in the format of pprof, which has stacks and counts but no data.
//
// It records cpu, mutex and block for the duration d, after any running recording of the same profile, and fails if ctx
// is done first. The runtime adds each recording of mutex and block to the earlier ones.
func Profile(ctx context.Context, name string, d time.Duration) ([]byte, error) {
	if slot := recorders[name]; slot != nil {
		select {
		case slot <- struct{}{}:
			defer func() { <-slot }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	var out bytes.Buffer
	complete := true
	switch name {
	case "cpu":
		if err := pprof.StartCPUProfile(&out); err != nil {
			return nil, fmt.Errorf("starting the profile: %w", err)
		}
		complete = ctxwait.Sleep(ctx, d)
		pprof.StopCPUProfile()
	case "mutex":
		runtime.SetMutexProfileFraction(mutexFraction)
		defer runtime.SetMutexProfileFraction(0)
		complete = ctxwait.Sleep(ctx, d)
	case "block":
		runtime.SetBlockProfileRate(int(blockRate))
		defer runtime.SetBlockProfileRate(0)
		complete = ctxwait.Sleep(ctx, d)
	case "heap", "allocs":
		runtime.GC() // these profiles describe the last collection
	case "goroutine", "threadcreate":
	default:
		return nil, ErrUnknownProfile
	}
	if !complete {
		return nil, context.Cause(ctx)
	}
	if p := pprof.Lookup(name); p != nil { // p is nil for the cpu profile, which is already in out
		if err := p.WriteTo(&out, 0); err != nil {
			return nil, fmt.Errorf("writing the profile: %w", err)
		}
	}
	return out.Bytes(), nil
}
