package conversation

import (
	"bytes"
	"slices"
	"testing"
)

func privateMessage(content ContentType, fields ...[]byte) []byte {
	b := appendVector([]byte{0, 1, 0, 2}, []byte("group"))
	b = append(append(b, make([]byte, 8)...), byte(content))
	return append(appendVector(b, slices.Concat(fields...)), "ciphertext"...)
}

func TestReportTag(t *testing.T) {
	first, last := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	field := func(kind byte, value []byte) []byte { return append([]byte{kind, byte(len(value))}, value...) }
	tagged := privateMessage(ContentApplication, field(1, first[:16]), field(8, first))
	for name, c := range map[string]struct {
		message, want []byte
		complete      bool
	}{
		"after another field": {tagged, first, true},
		"the first of two":    {privateMessage(ContentApplication, field(8, first), field(8, last)), first, true},
		"after a short one":   {privateMessage(ContentApplication, field(8, nil), field(8, last)), nil, true},
		"of another length":   {privateMessage(ContentApplication, field(8, first[:31])), nil, true},
		"inside a value":      {privateMessage(ContentApplication, field(9, field(8, first))), nil, true},
		"in a cut field":      {privateMessage(ContentApplication, field(8, first)[:20]), nil, true},
		"in a commit":         {privateMessage(ContentCommit, field(8, first)), nil, true},
		"not MLS":             {[]byte("text"), nil, true},
		"a short prefix":      {tagged[:30], nil, false},
	} {
		if tag, complete := ReportTag(c.message); !bytes.Equal(tag, c.want) || complete != c.complete {
			t.Errorf("%s: got %x, %v, want %x, %v", name, tag, complete, c.want, c.complete)
		}
	}
	for n := range len(tagged) {
		if tag, _ := ReportTag(tagged[:n]); tag != nil && !bytes.Equal(tag, first) {
			t.Errorf("the first %d bytes have the tag %x", n, tag)
		}
	}
}

func TestProposalHasNoOptions(t *testing.T) {
	for _, c := range []Send{{Silent: true}, {ExpiresIn: 1}} {
		c.Ciphertext = privateMessage(ContentProposal)
		if err := c.Validate(); CodeOf(err) != InvalidRequest {
			t.Errorf("%+v: got %v, want InvalidRequest", c, err)
		}
	}
}
