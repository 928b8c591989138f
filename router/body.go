package router

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"time"

	"catbird/conversation"
	"catbird/internal/stage"
	"catbird/router/xrpc"
)

const (
	// firstChunk is how many bytes of a body are read first.
	firstChunk = 16 << 10
	// If receiving a body takes longer than slowBody, the request's timeout restarts.
	slowBody = time.Second
	// unreadBodyTimeout limits the wait for a body that no endpoint reads. net/http drains the body
	// before it sends the response, to reuse the connection.
	unreadBodyTimeout = time.Second
)

// readBody receives the request's body. The caller must return the buffer with putBuffer.
func (rt *Router) readBody(r *request) (*bytes.Buffer, error) {
	r.tracing.stages.Enter(stage.Body)
	controller := http.NewResponseController(r.writer)
	start := time.Now()
	_ = controller.SetReadDeadline(start.Add(rt.config.RequestTimeout)) // fails only in tests without a connection
	r.bodyRead = true
	b := buffers.Get().(*bytes.Buffer)
	err := rt.receiveBody(r, b)
	if err == nil {
		_ = controller.SetReadDeadline(time.Time{})
		err = rt.inFlight.reserve(r, int64(b.Len())) // decoding copies at most the whole body
	}
	if err != nil {
		putBuffer(b)
		return nil, bodyError(err, r.endpoint.maxBody)
	}
	if time.Since(start) > slowBody {
		r.setTimeout(rt.config.RequestTimeout)
	}
	return b, nil
}

// receiveBody reads the body into b and reserves the memory that it allocates. Memory
// grows with the data received, not with the Content-Length that a client claims: a
// full buffer is replaced with one of up to four times its size.
func (rt *Router) receiveBody(r *request, b *bytes.Buffer) error {
	limit, length := r.endpoint.maxBody, r.http.ContentLength
	if length > limit {
		return &http.MaxBytesError{Limit: limit}
	}
	if length < 0 { // unknown
		length = limit + 1
	}
	body := http.MaxBytesReader(r.connectionWriter(), r.http.Body, limit)
	for chunk := int64(firstChunk); ; chunk = 3 * int64(b.Len()) {
		chunk = min(chunk, length-int64(b.Len()))
		if err := rt.inFlight.reserve(r, int64(b.Len())+chunk); err != nil {
			return err
		}
		if need := int(chunk) + bytes.MinRead; b.Available() < need { // otherwise ReadFrom would grow the buffer
			larger := bytes.NewBuffer(make([]byte, 0, b.Len()+need)) // Grow might allocate twice as much
			larger.Write(b.Bytes())
			*b = *larger
		}
		n, err := b.ReadFrom(io.LimitReader(body, chunk))
		if err != nil {
			return err
		}
		if n < chunk || int64(b.Len()) == length {
			return nil
		}
	}
}

// bodyError returns the error to report to the client if receiving the body failed.
func bodyError(err error, limit int64) error {
	var tooLarge *http.MaxBytesError
	var apiError *conversation.Error
	switch {
	case errors.As(err, &tooLarge):
		return conversation.NewError(conversation.MessageTooLarge, "body: has more than %d bytes", limit)
	case errors.As(err, &apiError):
		return apiError
	case errors.Is(err, os.ErrDeadlineExceeded):
		return &xrpc.FieldError{Field: "body", Problem: "took too long to arrive"}
	default:
		return &xrpc.FieldError{Field: "body", Problem: "is incomplete"}
	}
}

// limitUnreadBody keeps a client that does not send its body from delaying the
// response. net/http closes the connection if the rest does not arrive in time.
func (r *request) limitUnreadBody() {
	if r.bodyRead || r.http.ContentLength == 0 {
		return
	}
	_ = http.NewResponseController(r.writer).SetReadDeadline(time.Now().Add(unreadBodyTimeout)) // fails only in tests without a connection
}
