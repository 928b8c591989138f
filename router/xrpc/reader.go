package xrpc

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"sync"
	"unicode/utf8"
)

// maxDepth is how deeply objects and lists may be nested.
const maxDepth = 32

// errNotJSON is the error for any input that RFC 8259 does not allow.
var errNotJSON = &FieldError{wholeBody, "is not valid JSON"}

// readerOptions leave duplicate names and invalid Unicode to valueReader, which names the field in
// its error, and accepts both in unknown fields.
var readerOptions = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// valueReader reads Go values from JSON. Each method reads the next value.
type valueReader struct {
	tokens jsontext.Decoder
	input  bytes.Buffer // jsontext reads from a Buffer without copying
}

var readers = sync.Pool{New: func() any { return new(valueReader) }}

// reset makes r read data, which it may modify.
func (r *valueReader) reset(data []byte) {
	r.input = *bytes.NewBuffer(data)
	r.tokens.Reset(&r.input, readerOptions)
}

// release returns r to the pool, without a reference to its input.
func (r *valueReader) release() {
	r.reset(nil)
	readers.Put(r)
}

// token reads one token, such as a literal or the start or the end of an object.
func (r *valueReader) token() *FieldError {
	if _, err := r.tokens.ReadToken(); err != nil {
		return errNotJSON
	}
	if r.tokens.StackDepth() > maxDepth {
		return &FieldError{wholeBody, "is nested too deeply"}
	}
	return nil
}

// skip reads any value and checks only that it is valid JSON.
func (r *valueReader) skip() *FieldError {
	for depth := r.tokens.StackDepth(); ; {
		if err := r.token(); err != nil || r.tokens.StackDepth() == depth {
			return err
		}
	}
}

// wrongType returns the error for a value of the wrong type: problem, or errNotJSON if it
// is not a valid JSON value at all.
func (r *valueReader) wrongType(problem string) *FieldError {
	if err := r.skip(); err != nil {
		return err
	}
	return valueError(problem)
}

// open reads the start of an object or a list. problem is the error if the value is of
// another type.
func (r *valueReader) open(kind jsontext.Kind, problem string) *FieldError {
	if r.tokens.PeekKind() != kind {
		return r.wrongType(problem)
	}
	return r.token()
}

// raw reads a string or a number as it is written. The result shares memory with the input.
// problem is the error if the value is of another kind.
func (r *valueReader) raw(kind jsontext.Kind, problem string) ([]byte, *FieldError) {
	if r.tokens.PeekKind() != kind {
		return nil, r.wrongType(problem)
	}
	raw, err := r.tokens.ReadValue()
	if err != nil {
		return nil, errNotJSON
	}
	return raw, nil
}

// text reads a string and resolves its escape sequences. The result may share memory with the
// input. It is invalid UTF-8 if the string is, or if it contains half of a surrogate pair.
func (r *valueReader) text(problem string) ([]byte, *FieldError) {
	raw, err := r.raw('"', problem)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], nil
	}
	text, unicodeErr := jsontext.AppendUnquote(nil, raw)
	if unicodeErr != nil {
		text = append(text, 0xff) // AppendUnquote has replaced the invalid parts
	}
	return text, nil
}

// fieldName reads the name of a field, which a colon must follow.
func (r *valueReader) fieldName() ([]byte, *FieldError) {
	name, err := r.text("")
	if err != nil || r.tokens.PeekKind() == jsontext.KindInvalid {
		return nil, errNotJSON
	}
	return name, nil
}

// checkText returns the reason why s cannot be stored, or "" if it can.
func checkText[T string | []byte](s T) (problem string) {
	ascii := true
	for i := range len(s) {
		if s[i] == 0 {
			return "must not contain a NUL character"
		}
		ascii = ascii && s[i] < utf8.RuneSelf
	}
	if !ascii && !utf8.ValidString(string(s)) {
		return "must be valid Unicode"
	}
	return ""
}
