package auth

import (
	"errors"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// maxDirectoryPause limits how long a Retry-After stops the requests to the directory.
const maxDirectoryPause = time.Hour

var errDirectoryPaused = errors.New("the PLC directory has asked for a pause")

// directoryPause is the time before which the PLC directory gets no request from this node.
type directoryPause struct {
	clock func() time.Time

	mu    sync.Mutex
	until time.Time
}

func (p *directoryPause) active() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.clock().Before(p.until)
}

// note extends the pause if the response asks for one.
func (p *directoryPause) note(resp *http.Response) {
	now, header := p.clock(), resp.Header.Get("Retry-After")
	var wait time.Duration
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(header); err == nil {
		wait = at.Sub(now)
	} else if resp.StatusCode == http.StatusTooManyRequests {
		wait = failureTTL
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if until := now.Add(min(wait, maxDirectoryPause)); until.After(p.until) {
		p.until = until
	}
}

// pausingTransport sends requests to the PLC directory, and honors its Retry-After.
type pausingTransport struct {
	next  http.RoundTripper
	pause *directoryPause
}

// RoundTrip implements http.RoundTripper.
func (t pausingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if t.pause.active() {
		return nil, errDirectoryPaused
	}
	resp, err := t.next.RoundTrip(req)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		t.pause.note(resp)
	}
	return resp, err
}
