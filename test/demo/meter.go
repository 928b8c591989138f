package main

import (
	"net/http"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
)

// meter counts the attempts of requests. It is safe for concurrent use.
type meter struct {
	requests, failed atomic.Int64
	slowest          atomic.Int64 // nanoseconds
	example          atomic.Pointer[error]
}

// observe counts an attempt. An attempt failed if there was no response, or the status was 5xx; a
// refusal is not a failure.
func (m *meter) observe(o catbird.Observation) {
	m.requests.Add(1)
	if o.Err != nil && (o.Status == 0 || o.Status >= http.StatusInternalServerError) {
		m.failed.Add(1)
		m.example.Store(&o.Err)
	}
	for d := int64(o.Duration); ; {
		old := m.slowest.Load()
		if d <= old || m.slowest.CompareAndSwap(old, d) {
			return
		}
	}
}

// reset starts a new measurement of the slowest attempt and the example.
func (m *meter) reset() {
	m.slowest.Store(0)
	m.example.Store(nil)
}

// slowestAttempt returns the duration of the slowest attempt since reset.
func (m *meter) slowestAttempt() time.Duration { return time.Duration(m.slowest.Load()) }
