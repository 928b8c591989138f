package workload

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"catbird/conversation"
	"catbird/mls"
)

func TestPayloads(t *testing.T) {
	group := bytes.Repeat([]byte{7}, 16)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, kind := range []Payload{Random, MLS} {
		p, err := newPayloads(kind, 61)
		if err != nil {
			t.Fatal(err)
		}
		for range 200 {
			checkHeaders(t, kind, group, p.message(rng, group, 5), p.commit(rng, group, 5))
		}
	}
}

// checkHeaders checks what the service reads of a message and a commit.
func checkHeaders(t *testing.T, kind Payload, group, message, commit []byte) {
	t.Helper()
	m, isMessage := conversation.ParseHeader(message)
	c, isCommit := conversation.ParseHeader(commit)
	if kind == Random {
		if isMessage || isCommit || len(message) != 61 {
			t.Fatalf("random bytes look like MLS, or their length is %d", len(message))
		}
		return
	}
	if !isMessage || m.Content != conversation.ContentApplication || m.Epoch != 5 || !bytes.Equal(m.GroupID, group) {
		t.Fatalf("a message has the header %+v", m)
	}
	if !isCommit || c.Content != conversation.ContentCommit || c.Epoch != 5 || !bytes.Equal(c.GroupID, group) {
		t.Fatalf("a commit has the header %+v", c)
	}
}

func TestFramingFitsEverySize(t *testing.T) {
	for size := minChatMessageBytes; size < 1<<14+100; size++ {
		b := make([]byte, size)
		frameAsPrivateMessage(b, bytes.Repeat([]byte{7}, 16), 5)
		if err := mls.CheckPrivateMessage(b); err != nil || !bytes.Equal(b[size-identityBytes-sentAtBytes:], make([]byte, identityBytes+sentAtBytes)) {
			t.Fatalf("%d bytes: %v, or no room for the time and the identity", size, err)
		}
	}
}
