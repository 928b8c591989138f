package router

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"
)

const (
	headerRequestID = "X-Request-Id"
	// maxPooledBuffer is the largest buffer that is kept for later requests.
	maxPooledBuffer = 64 << 10
	// maxImplicitLength is the size up to which net/http sets Content-Length itself.
	maxImplicitLength = 2000
)

// Header values that all responses share, to save allocations. They are never modified.
var (
	connectionClose = []string{"close"}
	contentTypeJSON = []string{"application/json"}
	noStore         = []string{"no-store"}
	bearerChallenge = []string{"Bearer"}
)

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func putBuffer(b *bytes.Buffer) {
	if b.Cap() <= maxPooledBuffer {
		b.Reset()
		buffers.Put(b)
	}
}

// encode writes v as JSON, without the escape sequences that only HTML needs. Stored digests depend
// on the exact output; see firstReleaseDigest.
func encode(b *bytes.Buffer, v any) error {
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return fmt.Errorf("encode the response: %w", err)
	}
	b.Truncate(b.Len() - 1) // the newline that Encode adds
	return nil
}

// respond writes the response with body as JSON. It fails if body cannot be encoded.
// Write errors are ignored: they mean that the client has disconnected.
func (r *request) respond(status int, body any) error {
	b := buffers.Get().(*bytes.Buffer)
	defer putBuffer(b)
	if err := encode(b, body); err != nil {
		return err
	}
	r.written = true
	h := r.writer.Header()
	h["Content-Type"] = contentTypeJSON
	h["Cache-Control"] = noStore
	if b.Len() > maxImplicitLength {
		h["Content-Length"] = []string{strconv.Itoa(b.Len())}
	}
	r.limitUnreadBody()
	r.writer.WriteHeader(status)
	r.writer.Write(b.Bytes())
	return nil
}

// seconds formats d for a header: in whole seconds, rounded up.
func seconds(d time.Duration) string { return strconv.Itoa(int(math.Ceil(d.Seconds()))) }
