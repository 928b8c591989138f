package transport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// frameKind is the purpose of a frame. Readers ignore kinds that they do not
// support.
type frameKind uint8

const (
	// frameReady is the first frame of the server. It confirms to the client
	// that the server has accepted its certificate and is ready for requests.
	frameReady frameKind = iota + 1
	frameRequest
	frameResponse
	// frameCancel means that the caller of the request with this id has given up.
	frameCancel
	framePing // is answered with framePong
	framePong
	// frameGoAway means that the server is stopping. The client sends no more requests and
	// closes the connection after the last response.
	frameGoAway
)

const (
	// headerSize is the size of a frame's header: the length of its body (4
	// bytes), its kind (1) and the id of its request (8).
	headerSize = 13
	// maxFrame bounds the body of a frame. The largest request has a commit, a welcome and
	// a GroupInfo of 4 MiB each.
	maxFrame = 13 << 20
	// recordSize is the payload of a full TLS record.
	recordSize = 16 << 10
	// maxReusedBuffer is the largest buffer that is kept for reuse.
	maxReusedBuffer = 256 << 10
)

// frameReader reads the frames of a connection.
type frameReader struct {
	r    *bufio.Reader
	body []byte
}

func newFrameReader(r io.Reader) *frameReader {
	return &frameReader{r: bufio.NewReaderSize(r, 2*recordSize)}
}

// header reads the header of the next frame. The caller must read or skip the
// body.
func (f *frameReader) header() (kind frameKind, id uint64, size int, err error) {
	h, err := f.r.Peek(headerSize)
	if err != nil {
		return 0, 0, 0, err
	}
	length := binary.BigEndian.Uint32(h)
	if length > maxFrame {
		return 0, 0, 0, fmt.Errorf("%w: frame of %d bytes, %d are allowed", errMalformed, length, maxFrame)
	}
	kind, id = frameKind(h[4]), binary.BigEndian.Uint64(h[5:])
	return kind, id, int(length), f.skip(headerSize)
}

// read returns a body. It is valid until the next call.
func (f *frameReader) read(size int) ([]byte, error) {
	if cap(f.body) < size || cap(f.body) > maxReusedBuffer {
		f.body = make([]byte, size)
	}
	f.body = f.body[:size]
	_, err := io.ReadFull(f.r, f.body)
	return f.body, err
}

func (f *frameReader) skip(size int) error {
	_, err := f.r.Discard(size)
	return err
}

// frameWriter writes the frames of a connection. Everything that is appended
// during one write is sent with the next.
type frameWriter struct {
	conn    net.Conn
	timeout time.Duration // for writing each record; 0 means none
	wake    chan struct{} // signaled when there is something to write
	space   chan struct{} // signaled when out has been emptied
	written atomic.Int64  // bytes

	// mu also guards the state of the connection that the writer belongs to.
	mu  sync.Mutex
	out bytes.Buffer
	// batch counts the writes that have begun. Frames appended at the current
	// count have certainly not been sent.
	batch uint64
}

func newFrameWriter(conn net.Conn, timeout time.Duration) frameWriter {
	return frameWriter{conn: conn, timeout: timeout, wake: make(chan struct{}, 1), space: make(chan struct{}, 1)}
}

// appendLocked adds a frame; notify must follow. body may be nil.
func (w *frameWriter) appendLocked(kind frameKind, id uint64, body any) error {
	start := w.out.Len()
	w.out.Write(make([]byte, headerSize))
	if body != nil {
		if err := encoding.MarshalToBuffer(body, &w.out); err != nil {
			w.out.Truncate(start)
			return fmt.Errorf("encoding a message: %w", err)
		}
	}
	frame := w.out.Bytes()[start:]
	size := len(frame) - headerSize
	if size > maxFrame {
		w.out.Truncate(start)
		return fmt.Errorf("message of %d bytes, %d are allowed", size, maxFrame)
	}
	binary.BigEndian.PutUint32(frame, uint32(size))
	frame[4] = byte(kind)
	binary.BigEndian.PutUint64(frame[5:], id)
	return nil
}

// send appends a frame without a body and writes it.
func (w *frameWriter) send(kind frameKind, id uint64) {
	w.mu.Lock()
	_ = w.appendLocked(kind, id, nil) // there is nothing to encode
	w.mu.Unlock()
	notify(w.wake)
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run writes until done is closed or a write fails.
func (w *frameWriter) run(done <-chan struct{}) error {
	var batch bytes.Buffer
	for {
		select {
		case <-w.wake:
		case <-done:
			return nil
		}
		runtime.Gosched() // lets other goroutines append first: fewer, larger writes
		for w.take(&batch) {
			if err := w.write(batch.Bytes()); err != nil {
				return fmt.Errorf("writing: %w", err)
			}
		}
	}
}

// take moves the pending frames to batch, and reports whether there were any.
func (w *frameWriter) take(batch *bytes.Buffer) bool {
	batch.Reset()
	if batch.Cap() > maxReusedBuffer {
		*batch = bytes.Buffer{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.out.Len() == 0 {
		return false
	}
	w.out, *batch = *batch, w.out
	w.batch++
	notify(w.space)
	return true
}

// write writes one TLS record at a time, so that progress can be observed.
func (w *frameWriter) write(b []byte) error {
	for len(b) > 0 {
		if w.timeout > 0 {
			_ = w.conn.SetWriteDeadline(time.Now().Add(w.timeout)) // fails only on a closed connection, as the write does
		}
		n, err := w.conn.Write(b[:min(len(b), recordSize)])
		w.written.Add(int64(n))
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}
