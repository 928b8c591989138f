package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// maxLargeConns bounds the connections for large requests to one node. Further requests wait.
	maxLargeConns = 64
	// largeDialTimeout is generous, because the stream detects a node that does not respond.
	largeDialTimeout = 10 * time.Second
)

// newLargeTransport returns the pool of connections for the large requests that accompany s.
func newLargeTransport(s *stream) *http.Transport {
	return &http.Transport{
		MaxConnsPerHost: maxLargeConns, MaxIdleConnsPerHost: maxLargeConns, IdleConnTimeout: idleTimeout, DisableCompression: true,
		DialTLSContext: func(context.Context, string, string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(s.ctx, largeDialTimeout)
			defer cancel()
			t, err := s.peer.handshake(ctx)
			if err != nil {
				return nil, err
			}
			c := &abortingConn{Conn: t}
			stop := context.AfterFunc(s.ctx, func() { _ = t.NetConn().Close() })
			c.closed = func() { stop() }
			return c, nil
		},
	}
}

// callLarge sends an encoded request in an HTTP request of its own, so that it delays no other
// call. The stream counts it as a call: it stays open, and ends the call if the node does not respond.
func (s *stream) callLarge(ctx context.Context, message []byte) (Response, error) {
	if len(message) > maxRequest {
		return Response{}, notReceived(fmt.Errorf("message of %d bytes, %d are allowed", len(message), maxRequest))
	}
	id, _, err := s.begin(nil)
	if err != nil {
		return Response{}, notReceived(err)
	}
	defer s.remove(id)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(s.ctx, func() { cancel(context.Cause(s.ctx)) })()

	body := &largeBody{stream: s, rest: message}
	resp, err := s.post(ctx, body, len(message))
	complete := body.stop()
	switch {
	case err == nil:
		r := newResult(resp)
		return r.response, r.err
	case !complete || errors.Is(err, errRefused):
		return Response{}, notReceived(errors.Join(err, context.Cause(s.ctx)))
	default:
		return Response{}, outcomeUnknown(errors.Join(err, context.Cause(s.ctx)))
	}
}

func (s *stream) post(ctx context.Context, body io.Reader, size int) (Response, error) {
	req, err := s.peer.newPost(ctx, callPath, messageType, body, size)
	if err != nil {
		return Response{}, err
	}
	resp, err := s.large.RoundTrip(req)
	if err != nil {
		return Response{}, err
	}
	defer resp.Body.Close()
	if err := checkStatus(resp); err != nil {
		return Response{}, err
	}
	message, err := io.ReadAll(io.LimitReader(resp.Body, maxItem))
	if err != nil {
		return Response{}, fmt.Errorf("reading: %w", err)
	}
	s.peer.metrics.received.Add(float64(len(message)))
	return decodeResponse(message)
}

// largeBody is the body of a large request.
type largeBody struct {
	stream *stream

	mu      sync.Mutex
	rest    []byte
	stopped bool
}

// Read implements [io.Reader].
func (b *largeBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case len(b.rest) == 0:
		return 0, io.EOF
	case b.stopped:
		return 0, io.ErrClosedPipe
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	b.stream.active.Store(true) // on a slow network, pings wait behind this request
	b.stream.peer.metrics.sent.Add(float64(n))
	return n, nil
}

// stop withholds the rest of the body, and reports whether all of it may have been sent. A node
// does not act on a part of a request.
func (b *largeBody) stop() (complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped = true
	return len(b.rest) == 0
}

// serveLarge serves a request to callPath.
func (s *Server) serveLarge(w http.ResponseWriter, req *http.Request) {
	size := int(req.ContentLength)
	if req.ContentLength <= 0 || req.ContentLength > maxRequest {
		http.Error(w, fmt.Sprintf("Content-Length must be 1 to %d", maxRequest), http.StatusBadRequest)
		return
	}
	if !s.admitLarge() {
		http.Error(w, refusedStopping, http.StatusServiceUnavailable)
		return
	}
	defer s.serving.Done()
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	defer context.AfterFunc(req.Context(), func() { cancel(nil) })()
	defer context.AfterFunc(s.ctx, func() { abort(req) })()
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(readTimeout)) // fails only on a closed connection

	resp, change, err := s.receiveLarge(ctx, callerOf(req), req.Body, size)
	var out bytes.Buffer
	if err != nil || ctx.Err() != nil || encoding.MarshalToBuffer(newResponseMessage(&resp), &out) != nil {
		abort(req)
		return
	}
	s.metrics.served(change, resp.Status)
	w.Header().Set("Content-Type", messageType)
	w.Header().Set("Content-Length", fmt.Sprint(out.Len()))
	_, _ = w.Write(out.Bytes()) // if it fails, the caller reports an unknown outcome
	_ = http.NewResponseController(w).Flush()
}

// receiveLarge reads a request of size bytes and executes it.
func (s *Server) receiveLarge(ctx context.Context, node string, body io.Reader, size int) (resp Response, change bool, err error) {
	if !s.reserve(size) {
		_, err := io.Copy(io.Discard, body) // otherwise the caller might not receive the response
		return Response{Status: statusBusy}, true, err
	}
	defer s.release(size)
	message := make([]byte, size)
	if _, err := io.ReadFull(body, message); err != nil {
		return Response{}, false, err
	}
	r, timeout, err := decodeRequest(message)
	if err != nil {
		return Response{Status: statusUnsupported}, true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return s.handleFrom(ctx, node, &r), r.Change != nil, nil
}
