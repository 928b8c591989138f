// Package printable keeps text from other people from controlling a terminal or misleading its
// reader. It handles control characters, bidirectional overrides and other invisible characters.
package printable

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// invisible reports whether r is a control character, a format character, a line or paragraph
// separator, or another character that Unicode displays as nothing by default.
func invisible(r rune) bool {
	if r < utf8.RuneSelf {
		return r < ' ' || r == 0x7f
	}
	return unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp,
		unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// Line replaces each invisible character of s, including newlines and tabs, with U+FFFD. The number
// of characters stays the same, so columns stay aligned.
func Line(s string) string {
	return strings.Map(func(r rune) rune {
		if invisible(r) {
			return utf8.RuneError
		}
		return r
	}, s)
}

// NewWriter returns a writer that writes invisible characters to w as \uXXXX, except newlines and
// tabs. JSON keeps its meaning. Invalid UTF-8 becomes \ufffd, so a call of Write must not end in the
// middle of a character. Each call results in one write to w.
func NewWriter(w io.Writer) io.Writer { return writer{w} }

type writer struct{ next io.Writer }

// Write implements io.Writer.
func (w writer) Write(p []byte) (int, error) {
	if _, err := w.next.Write(escape(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escape returns p itself if it contains nothing to escape.
func escape(p []byte) []byte {
	var out []byte
	copied := 0
	for i := 0; i < len(p); {
		if c := p[i]; (' ' <= c && c <= '~') || c == '\n' || c == '\t' {
			i++
			continue
		}
		r, size := utf8.DecodeRune(p[i:])
		if invisible(r) || (r == utf8.RuneError && size == 1) {
			out = append(out, p[copied:i]...)
			for _, unit := range utf16.AppendRune(nil, r) {
				out = fmt.Appendf(out, `\u%04x`, unit)
			}
			copied = i + size
		}
		i += size
	}
	if out == nil {
		return p
	}
	return append(out, p[copied:]...)
}
