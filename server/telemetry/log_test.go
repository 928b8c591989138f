package telemetry

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

func TestLogsEscapeInvisibleCharacters(t *testing.T) {
	const text = "a\u009b\u202e\u3164\x7f"
	for _, format := range []string{FormatJSON, FormatText} {
		var out bytes.Buffer
		NewLogger(&out, Levels{}, format).With("with", text).Info(text, text, errors.New(text))
		if got := out.String(); strings.ContainsAny(got, text[1:]) || strings.Count(got, `a\u009b\u202e\u3164`) != 4 {
			t.Errorf("%s: got %+q, want the text four times, escaped", format, got)
		}
	}
}
