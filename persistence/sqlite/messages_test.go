package sqlite_test

import (
	"bytes"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

// A page has a maximum size, but contains at least one message.
func TestPagesAreLimitedInSize(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir())
	create(t, s, "aa")
	large := bytes.Repeat([]byte("x"), conversation.MaxResponseBytes/2-10)
	send(t, s, "aa", large)
	send(t, s, "aa", large)
	send(t, s, "aa", large)
	send(t, s, "aa", large[:100])
	for _, c := range []struct {
		since *int64
		want  string
		more  bool
	}{
		{new(int64(0)), "[1 2]", true},
		{new(int64(1)), "[2 3]", true},
		{new(int64(2)), "[3 4]", false},
		{nil, "[3 4]", false},
	} {
		p := readLog(t, s, persistence.MessagesQuery{Convo: "aa", SinceSeq: c.since})
		if got := seqs(p); got != c.want || p.More != c.more {
			t.Errorf("seqs %s, more %t; want %s, %t", got, p.More, c.want, c.more)
		}
	}
}
