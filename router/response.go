package router

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"

	"catbird/internal/stage"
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

var encodeOptions = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false))

// encode writes v as JSON, without the escape sequences that only HTML needs. Stored digests depend
// on the exact output; see firstReleaseDigest.
func encode(b *bytes.Buffer, v any) error {
	if err := json.MarshalWrite(b, v, encodeOptions); err != nil {
		return fmt.Errorf("encode the response: %w", err)
	}
	return nil
}

// respond writes the response with body as JSON. It fails if body cannot be encoded.
// Write errors are ignored: they mean that the client has disconnected.
func (r *request) respond(status int, body any) error {
	r.tracing.stages.Enter(stage.Response)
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
