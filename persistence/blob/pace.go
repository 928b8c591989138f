package blob

import (
	"context"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// stallTimeout is how long a transfer may make no progress.
	stallTimeout = time.Minute
	// minBytesPerSecond is the lowest average speed of a transfer, after stallTimeout.
	minBytesPerSecond = 4 << 10
)

// pacedReader moves the deadlines of a connection forward while a transfer makes progress.
type pacedReader struct {
	source     io.Reader
	connection *http.ResponseController
	failed     bool // source has returned an error

	mu  sync.Mutex
	end time.Time // no deadline is later
}

// pace returns a reader of source for a transfer of size bytes. Call stop before the handler returns.
func pace(ctx context.Context, w http.ResponseWriter, source io.Reader, size int64) (p *pacedReader, stop func()) {
	allowed := stallTimeout + time.Duration(size/minBytesPerSecond)*time.Second
	p = &pacedReader{source: source, connection: http.NewResponseController(w), end: time.Now().Add(allowed)}
	aborted := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		defer close(aborted)
		p.mu.Lock()
		p.end = time.Now()
		p.mu.Unlock()
		p.extend()
	})
	return p, func() {
		if !cancel() {
			<-aborted
		}
	}
}

func (p *pacedReader) extend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	deadline := time.Now().Add(min(stallTimeout, time.Until(p.end)))
	// If the connection is closed, the next read or write reports it.
	_ = p.connection.SetReadDeadline(deadline)
	_ = p.connection.SetWriteDeadline(deadline)
}

func (p *pacedReader) Read(b []byte) (int, error) {
	p.extend()
	n, err := p.source.Read(b)
	if err != nil && err != io.EOF {
		p.failed = true
	} else {
		p.extend() // for the write that follows
	}
	return n, err
}
