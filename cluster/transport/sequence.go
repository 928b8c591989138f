package transport

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"sync"

	"github.com/fxamacker/cbor/v2"
)

// The HTTP interface between nodes.
const (
	// streamPath takes a POST whose two bodies are sequences of items, and stay open.
	streamPath = "/peer/v1/stream"
	// callPath takes a POST with one large request, and returns its response.
	callPath = "/peer/v1/call"
	// featuresHeader lists what the server supports, in the response to streamPath.
	featuresHeader = "Catbird-Features"

	sequenceType = "application/cbor-seq" // RFC 8742
	messageType  = "application/cbor"
)

const (
	// maxItem bounds an item of a stream.
	maxItem = 1 << 20
	// maxRequest bounds a large request. The largest has a commit, a welcome and a GroupInfo of
	// 4 MiB each.
	maxRequest = 13 << 20
	// maxReusedBuffer is the largest buffer that is kept for reuse.
	maxReusedBuffer = 256 << 10
)

// itemKind is the purpose of an item. Readers ignore kinds that they do not support.
type itemKind uint8

const (
	itemRequest itemKind = iota + 1
	itemResponse
	// itemCancel means that the caller of the request with this id has given up.
	itemCancel
	itemPing // is answered with itemPong
	itemPong
	// itemGoAway means that the server is stopping. The client sends no more requests and
	// closes the stream after the last response.
	itemGoAway
)

// item is an element of a stream. A response has the id of its request.
type item[Body any] struct {
	_    struct{} `cbor:",toarray"`
	Kind itemKind
	ID   uint64
	Body Body
}

// encoded is CBOR that is decoded later. Unlike cbor.RawMessage, it refers to the decoder's input.
type encoded []byte

// UnmarshalCBOR implements [cbor.Unmarshaler].
func (e *encoded) UnmarshalCBOR(data []byte) error {
	*e = data
	return nil
}

// itemReader reads the items of an HTTP body.
type itemReader struct {
	body    io.Reader
	read    int // bytes, from body
	decoder *cbor.Decoder
	item    item[encoded]
}

func newItemReader(body io.Reader) *itemReader {
	r := &itemReader{body: body}
	r.decoder = decoding.NewDecoder(r)
	return r
}

// next returns the next item, which is valid until the next call.
func (r *itemReader) next() (*item[encoded], error) {
	r.item = item[encoded]{}
	if err := r.decoder.Decode(&r.item); err != nil {
		return nil, fmt.Errorf("reading: %w", err)
	}
	return &r.item, nil
}

// Read supplies the decoder, which calls it only if its buffer holds no complete item.
func (r *itemReader) Read(p []byte) (int, error) {
	if r.read-r.decoder.NumBytesRead() > maxItem {
		return 0, fmt.Errorf("%w: more than %d bytes", errMalformed, maxItem)
	}
	n, err := r.body.Read(p)
	r.read += n
	return n, err
}

// itemQueue holds the items that wait to be written to an HTTP body. Everything that is appended
// during one write is sent with the next.
type itemQueue struct {
	wake  chan struct{}   // signaled when there is something to write
	space chan struct{}   // signaled when out has been emptied
	done  <-chan struct{} // closed when the stream ends

	// mu also guards the state of the stream that the queue belongs to.
	mu  sync.Mutex
	out bytes.Buffer
	// taken counts the bytes that Read has returned. Later bytes have certainly not been sent.
	taken int64
}

func newItemQueue(done <-chan struct{}) itemQueue {
	return itemQueue{wake: make(chan struct{}, 1), space: make(chan struct{}, 1), done: done}
}

// appendLocked adds an item; notify must follow. body may be nil.
func (q *itemQueue) appendLocked(kind itemKind, id uint64, body any) error {
	start := q.out.Len()
	if err := encoding.MarshalToBuffer(&item[any]{Kind: kind, ID: id, Body: body}, &q.out); err != nil {
		q.out.Truncate(start)
		return fmt.Errorf("encoding a message: %w", err)
	}
	return nil
}

// send appends an item without a body and writes it.
func (q *itemQueue) send(kind itemKind, id uint64) {
	q.mu.Lock()
	_ = q.appendLocked(kind, id, nil) // there is nothing that could fail to encode
	q.mu.Unlock()
	notify(q.wake)
}

// Read waits for items and returns as many bytes of them as fit. Once the stream has ended, it
// returns no more bytes.
func (q *itemQueue) Read(p []byte) (int, error) {
	for {
		if n, err := q.take(p); n > 0 || err != nil {
			return n, err
		}
		select {
		case <-q.wake:
			runtime.Gosched() // lets other goroutines append first: fewer, larger writes
		case <-q.done:
		}
	}
}

func (q *itemQueue) take(p []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-q.done:
		return 0, io.EOF
	default:
	}
	n := copy(p, q.out.Next(len(p)))
	q.taken += int64(n)
	if q.out.Len() == 0 {
		notify(q.space)
		if q.out.Cap() > maxReusedBuffer {
			q.out = bytes.Buffer{}
		}
	}
	return n, nil
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
