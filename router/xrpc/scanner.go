package xrpc

import (
	"bytes"
	"unicode/utf16"
	"unicode/utf8"
)

// maxDepth is how deeply objects and lists may be nested.
const maxDepth = 32

// errNotJSON is the error for any input that RFC 8259 does not allow.
var errNotJSON = &FieldError{wholeBody, "is not valid JSON"}

// scanner reads the tokens of a JSON text (RFC 8259). Its methods read at the current
// position and advance it.
type scanner struct {
	data  []byte
	pos   int
	depth int
}

// peek returns the next byte without advancing, or 0 at the end.
func (s *scanner) peek() byte {
	if s.pos < len(s.data) {
		return s.data[s.pos]
	}
	return 0
}

// accept reads c if it is the next byte.
func (s *scanner) accept(c byte) bool {
	if s.peek() != c || s.pos == len(s.data) {
		return false
	}
	s.pos++
	return true
}

func (s *scanner) skipSpace() {
	for s.pos < len(s.data) {
		switch s.data[s.pos] {
		case ' ', '\t', '\n', '\r':
			s.pos++
		default:
			return
		}
	}
}

// wrongType returns the error for a value of the wrong type: problem, or errNotJSON if it
// is not a valid JSON value at all.
func (s *scanner) wrongType(problem string) *FieldError {
	start := s.pos
	if err := s.skip(); err != nil {
		return err
	}
	s.pos = start
	return valueError(problem)
}

// open reads c, the start of an object or a list. problem is the error if the value is of
// another type.
func (s *scanner) open(c byte, problem string) *FieldError {
	if !s.accept(c) {
		return s.wrongType(problem)
	}
	s.depth++
	if s.depth > maxDepth {
		return &FieldError{wholeBody, "is nested too deeply"}
	}
	return nil
}

// next advances to the next element of an object or a list, or reads its end.
func (s *scanner) next(end byte, first bool) (done bool, err *FieldError) {
	s.skipSpace()
	if s.accept(end) {
		s.depth--
		return true, nil
	}
	if !first {
		if !s.accept(',') {
			return false, errNotJSON
		}
		s.skipSpace()
	}
	return false, nil
}

// literal reads word if it comes next.
func (s *scanner) literal(word string) bool {
	if !bytes.HasPrefix(s.data[s.pos:], []byte(word)) {
		return false
	}
	s.pos += len(word)
	return true
}

// number reads a number and reports whether it was valid.
func (s *scanner) number() bool {
	s.accept('-')
	if !s.accept('0') && !s.digits() {
		return false
	}
	if s.accept('.') && !s.digits() {
		return false
	}
	if s.accept('e') || s.accept('E') {
		if !s.accept('+') {
			s.accept('-')
		}
		return s.digits()
	}
	return true
}

func (s *scanner) digits() bool {
	start := s.pos
	for c := s.peek(); '0' <= c && c <= '9'; c = s.peek() {
		s.pos++
	}
	return s.pos > start
}

// skip reads any value and checks only that it is valid JSON.
func (s *scanner) skip() *FieldError {
	switch s.peek() {
	case '{':
		return s.skipObject()
	case '[':
		return s.skipList()
	case '"':
		_, err := s.text("")
		return err
	case 't', 'f', 'n':
		if s.literal("true") || s.literal("false") || s.literal("null") {
			return nil
		}
	default:
		if s.number() {
			return nil
		}
	}
	return errNotJSON
}

func (s *scanner) skipObject() *FieldError {
	if err := s.open('{', ""); err != nil {
		return err
	}
	for first := true; ; first = false {
		done, err := s.next('}', first)
		if err != nil || done {
			return err
		}
		if _, err := s.fieldName(); err != nil {
			return err
		}
		if err := s.skip(); err != nil {
			return err
		}
	}
}

func (s *scanner) skipList() *FieldError {
	if err := s.open('[', ""); err != nil {
		return err
	}
	for first := true; ; first = false {
		done, err := s.next(']', first)
		if err != nil || done {
			return err
		}
		if err := s.skip(); err != nil {
			return err
		}
	}
}

// fieldName reads the name of a field and the colon after it. The result may share memory
// with the input.
func (s *scanner) fieldName() ([]byte, *FieldError) {
	name, err := s.text("")
	if err != nil {
		return nil, errNotJSON
	}
	s.skipSpace()
	if !s.accept(':') {
		return nil, errNotJSON
	}
	s.skipSpace()
	return name, nil
}

// quoted reads a string and returns the text between its quotes as it is, with escape
// sequences. ok is false, and the position unchanged, if no complete string comes next.
func (s *scanner) quoted() (raw []byte, escaped, ok bool) {
	if !s.accept('"') {
		return nil, false, false
	}
	rest := s.data[s.pos:]
	end := bytes.IndexByte(rest, '"')
	if end < 0 {
		s.pos--
		return nil, false, false
	}
	if at := bytes.IndexByte(rest[:end], '\\'); at >= 0 {
		escaped = true
		if end = closingQuote(rest, at); end < 0 {
			s.pos--
			return nil, false, false
		}
	}
	s.pos += end + 1
	return rest[:end], escaped, true
}

// closingQuote returns the index of the first quote from i on that is not escaped, or -1.
func closingQuote(b []byte, i int) int {
	for ; i < len(b); i++ {
		switch b[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return -1
}

// text reads a string and resolves its escape sequences. The result may share memory with
// the input. problem is the error if the value is of another type.
func (s *scanner) text(problem string) ([]byte, *FieldError) {
	raw, escaped, ok := s.quoted()
	switch {
	case !ok && problem != "" && s.peek() != '"':
		return nil, s.wrongType(problem)
	case !ok, hasControlCharacter(raw):
		return nil, errNotJSON
	case escaped:
		if raw, ok = unescape(raw); !ok {
			return nil, errNotJSON
		}
	}
	return raw, nil
}

func hasControlCharacter(b []byte) bool {
	for _, c := range b {
		if c < ' ' {
			return true
		}
	}
	return false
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

// unescape resolves the escape sequences of RFC 8259, section 7. It overwrites raw, because the
// result is never longer. Half of a surrogate pair becomes invalid UTF-8, which checkText rejects.
func unescape(raw []byte) ([]byte, bool) {
	out := raw[:0]
	for i := 0; i < len(raw); {
		at := bytes.IndexByte(raw[i:], '\\')
		if at < 0 {
			return append(out, raw[i:]...), true
		}
		out = append(out, raw[i:i+at]...)
		i += at + 1
		if i == len(raw) {
			return nil, false
		}
		if c := raw[i]; c != 'u' {
			plain, ok := simpleEscape(c)
			if !ok {
				return nil, false
			}
			out = append(out, plain)
			i++
			continue
		}
		r, n, ok := unicodeEscape(raw[i-1:])
		if !ok {
			return nil, false
		}
		if utf16.IsSurrogate(r) {
			out = append(out, 0xff)
		} else {
			out = utf8.AppendRune(out, r)
		}
		i += n - 1
	}
	return out, true
}

func simpleEscape(c byte) (byte, bool) {
	switch c {
	case '"', '\\', '/':
		return c, true
	case 'b':
		return '\b', true
	case 'f':
		return '\f', true
	case 'n':
		return '\n', true
	case 'r':
		return '\r', true
	case 't':
		return '\t', true
	default:
		return 0, false
	}
}

// unicodeEscape decodes \uXXXX at the start of b, or two of them that are a surrogate pair,
// and returns the number of bytes that it read.
func unicodeEscape(b []byte) (r rune, n int, ok bool) {
	if r, ok = hex4(b); !ok {
		return 0, 0, false
	}
	if !utf16.IsSurrogate(r) {
		return r, 6, true
	}
	if low, ok := hex4(b[6:]); ok {
		if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
			return pair, 12, true
		}
	}
	return r, 6, true
}

// hex4 decodes \uXXXX at the start of b.
func hex4(b []byte) (r rune, ok bool) {
	if len(b) < 6 || b[0] != '\\' || b[1] != 'u' {
		return 0, false
	}
	for _, c := range b[2:6] {
		switch {
		case '0' <= c && c <= '9':
			c -= '0'
		case 'a' <= c && c <= 'f':
			c -= 'a' - 10
		case 'A' <= c && c <= 'F':
			c -= 'A' - 10
		default:
			return 0, false
		}
		r = r<<4 | rune(c)
	}
	return r, true
}
