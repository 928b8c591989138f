package printable

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestWriterAndLine(t *testing.T) {
	for _, c := range []struct{ in, written, line string }{
		{"zażółć שלום 😀 \ufffd", "zażółć שלום 😀 \ufffd", "zażółć שלום 😀 \ufffd"},
		{"a\tb\n", "a\tb\n", "a�b�"},
		{"\x1b[2J\r\x7f\u009bx", `\u001b[2J\u000d\u007f\u009bx`, "�[2J���x"},
		{"a\u202eb\u2066\u061c", `a\u202eb\u2066\u061c`, "a�b��"},
		{"\u200b\ufeff\u00ad\u2028\u3164\ufe0f", `\u200b\ufeff\u00ad\u2028\u3164\ufe0f`, "������"},
		{"\U000e0041", `\udb40\udc41`, "�"},
		{"a\x9bb", `a\ufffdb`, "a�b"},
	} {
		var out bytes.Buffer
		if n, err := io.WriteString(NewWriter(&out), c.in); err != nil || n != len(c.in) || out.String() != c.written {
			t.Errorf("writing %+q: got %+q, %d, %v; want %+q", c.in, &out, n, err, c.written)
		}
		if got := Line(c.in); got != c.line {
			t.Errorf("Line(%+q) = %+q, want %+q", c.in, got, c.line)
		}
	}
}

func TestJSONKeepsItsMeaning(t *testing.T) {
	const text = "\\\u009b\"\u202e\U000e0041\n\x7fé\\"
	var out bytes.Buffer
	if err := json.NewEncoder(NewWriter(&out)).Encode(text); err != nil {
		t.Fatal(err)
	}
	var got string
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || got != text {
		t.Errorf("%s decodes to %+q, %v; want %+q", &out, got, err, text)
	}
}
