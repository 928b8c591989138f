package mls

import (
	"bytes"
	"encoding/binary"

	"golang.org/x/crypto/cryptobyte"
)

const protocolVersion = 1 // mls10

// Wire formats of an MLSMessage.
const (
	wirePublicMessage  = 1
	wirePrivateMessage = 2
	wireWelcome        = 3
	wireGroupInfo      = 4
	wireKeyPackage     = 5
)

// reader decodes the presentation language of RFC 9420, section 2.1. After the first error, every
// method returns a zero value. Returned slices point into the input.
type reader struct {
	rest cryptobyte.String
	err  error
}

// decode runs read on b, which it must consume completely.
func decode[T any](b []byte, read func(*reader) T) (T, error) {
	r := reader{rest: b}
	value := read(&r)
	if r.more() {
		r.fail(Malformed, "%d unexpected bytes at the end", len(r.rest))
	}
	if r.err != nil {
		var zero T
		return zero, r.err
	}
	return value, nil
}

// check records err if it is the first error.
func (r *reader) check(err error) {
	if err != nil && r.err == nil {
		r.err = err
	}
}

func (r *reader) fail(reason Reason, format string, args ...any) {
	if r.err == nil {
		r.err = refuse(reason, format, args...)
	}
}

func (r *reader) more() bool { return r.err == nil && len(r.rest) > 0 }

func (r *reader) take(n int) (b []byte) {
	if r.err == nil && !r.rest.ReadBytes(&b, n) {
		r.fail(Malformed, "the data ends too early")
	}
	return b[:len(b):len(b)]
}

// since returns what was read after r.rest was start.
func (r *reader) since(start []byte) []byte {
	n := len(start) - len(r.rest)
	return start[:n:n]
}

func (r *reader) integer(size int) (value uint64) {
	for _, b := range r.take(size) {
		value = value<<8 | uint64(b)
	}
	return value
}

func (r *reader) uint8() uint8   { return uint8(r.integer(1)) }
func (r *reader) uint16() uint16 { return uint16(r.integer(2)) }
func (r *reader) uint32() uint32 { return uint32(r.integer(4)) }
func (r *reader) uint64() uint64 { return r.integer(8) }

// length reads a variable-length integer. Only the shortest encoding is valid, so equal values
// always have equal bytes.
func (r *reader) length() int {
	first := int(r.uint8())
	n, smallest := first&0x3f, 0
	switch first >> 6 {
	case 1:
		n, smallest = n<<8|int(r.integer(1)), 1<<6
	case 2:
		n, smallest = n<<24|int(r.integer(3)), 1<<14
	case 3:
		r.fail(Malformed, "a length has an invalid prefix")
	}
	if n < smallest {
		r.fail(Malformed, "a length does not use its shortest encoding")
	}
	return n
}

func (r *reader) opaque() []byte { return r.take(r.length()) }

// present reads the first byte of an optional value.
func (r *reader) present() bool {
	b := r.uint8()
	if b > 1 {
		r.fail(Malformed, "an optional value has an invalid marker")
	}
	return b == 1
}

func (r *reader) version() {
	if v := r.uint16(); v != protocolVersion {
		r.fail(Malformed, "protocol version %d is not MLS 1.0", v)
	}
}

// readList reads a vector of at most limit elements. The result grows only as elements are decoded.
func readList[T any](r *reader, what string, limit int, read func(*reader) T) (list []T) {
	content := r.opaque()
	after := r.rest
	for r.rest = content; r.more(); {
		if len(list) == limit {
			r.fail(TooLarge, "more than %d %s", limit, what)
			break
		}
		list = append(list, read(r))
	}
	r.rest = after
	return list
}

// readDetached is like read, but the result points into its own copy of the input. A value that
// stays in a group must not keep the whole message that it came from in memory.
func readDetached[T any](r *reader, read func(*reader) T) T {
	start := r.rest
	value := read(r)
	if r.err != nil {
		return value
	}
	return read(&reader{rest: bytes.Clone(r.since(start))})
}

// unwrap removes the header of an MLSMessage, if b has one. The content of a GroupInfo or key
// package starts with the version again, which distinguishes the header from a cipher suite.
func unwrap(b []byte, wireFormat byte) []byte {
	if bytes.HasPrefix(b, []byte{0, protocolVersion, 0, wireFormat, 0, protocolVersion}) {
		return b[4:]
	}
	return b
}

func appendLength(b []byte, n int) []byte {
	switch {
	case n < 1<<6:
		return append(b, byte(n))
	case n < 1<<14:
		return binary.BigEndian.AppendUint16(b, uint16(n)|0x4000)
	default:
		return binary.BigEndian.AppendUint32(b, uint32(n)|0x8000_0000)
	}
}

func appendOpaque(b, value []byte) []byte { return append(appendLength(b, len(value)), value...) }
