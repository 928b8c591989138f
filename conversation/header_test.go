package conversation_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"catbird/conversation"
)

func TestParseHeader(t *testing.T) {
	long64, long16k := strings.Repeat("g", 64), strings.Repeat("g", 1<<14)
	tests := []struct {
		name string
		in   []byte
		want *conversation.Header // nil: no header
	}{
		{"private application", privateMessage("group", 5, conversation.ContentApplication), header("group", 5, conversation.ContentApplication)},
		{"private proposal", privateMessage("group", 5, conversation.ContentProposal), header("group", 5, conversation.ContentProposal)},
		{"private commit", privateMessage("group", 5, conversation.ContentCommit), header("group", 5, conversation.ContentCommit)},
		{"the highest epoch", privateMessage("group", 1<<64-1, conversation.ContentCommit), header("group", 1<<64-1, conversation.ContentCommit)},
		{"an empty group id", privateMessage("", 0, conversation.ContentCommit), header("", 0, conversation.ContentCommit)},
		{"a group id of 63 bytes: 1 byte of length", privateMessage(long64[1:], 5, conversation.ContentCommit), header(long64[1:], 5, conversation.ContentCommit)},
		{"a group id of 64 bytes: 2 bytes of length", privateMessage(long64, 5, conversation.ContentCommit), header(long64, 5, conversation.ContentCommit)},
		{"a group id of 16383 bytes: 2 bytes of length", privateMessage(long16k[1:], 5, conversation.ContentCommit), header(long16k[1:], 5, conversation.ContentCommit)},
		{"a group id of 16384 bytes: 4 bytes of length", privateMessage(long16k, 5, conversation.ContentCommit), header(long16k, 5, conversation.ContentCommit)},

		{"public by a member", publicMessage("group", 5, senderMember, nil, conversation.ContentCommit), header("group", 5, conversation.ContentCommit)},
		{"public by an external sender", publicMessage("group", 5, senderExternal, nil, conversation.ContentProposal), header("group", 5, conversation.ContentProposal)},
		{"public proposal by a new member", publicMessage("group", 5, senderNewMemberProposal, nil, conversation.ContentProposal), header("group", 5, conversation.ContentProposal)},
		{"public commit by a new member", publicMessage("group", 5, senderNewMemberCommit, nil, conversation.ContentCommit), header("group", 5, conversation.ContentCommit)},
		{"public with authenticated data", publicMessage("group", 5, senderMember, bytes.Repeat([]byte{3}, 100), conversation.ContentCommit), header("group", 5, conversation.ContentCommit)},

		{"nothing", nil, nil},
		{"text", []byte("hello, this is not an MLS message"), nil},
		{"version 2", withByte(privateMessage("group", 5, conversation.ContentCommit), 1, 2), nil},
		{"version 0x0101", withByte(privateMessage("group", 5, conversation.ContentCommit), 0, 1), nil},
		{"a Welcome", withByte(privateMessage("group", 5, conversation.ContentCommit), 3, wireWelcome), nil},
		{"wire format 0", withByte(privateMessage("group", 5, conversation.ContentCommit), 3, 0), nil},
		{"wire format 0x0102", withByte(privateMessage("group", 5, conversation.ContentCommit), 2, 1), nil},
		{"content type 0", privateMessage("group", 5, 0), nil},
		{"content type 4", privateMessage("group", 5, 4), nil},
		{"sender type 0", publicMessage("group", 5, 0, nil, conversation.ContentCommit), nil},
		{"sender type 5", publicMessage("group", 5, 5, nil, conversation.ContentCommit), nil},
		{"a length of 8 bytes, which RFC 9420 forbids", withRawGroupID("\xc0\x00\x00\x00\x00\x00\x00\x05group", 5), nil},
		{"a length of 2 bytes where 1 would do", withRawGroupID("\x40\x05group", 5), nil},
		{"a length of 4 bytes where 1 would do", withRawGroupID("\x80\x00\x00\x05group", 5), nil},
		{"a length of 4 bytes where 2 would do", withRawGroupID("\x80\x00\x00\x40"+long64, 5), nil},
		{"a length beyond the end", withRawGroupID("\xbf\xff\xff\xffgroup", 5), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, ok := conversation.ParseHeader(tt.in)
			if ok != (tt.want != nil) {
				t.Fatalf("ok = %v, want %v", ok, !ok)
			}
			if ok && !sameHeader(got, *tt.want) {
				t.Errorf("got %+v, want %+v", got, *tt.want)
			}
			if !ok && !sameHeader(got, conversation.Header{}) {
				t.Errorf("got %+v with ok = false, want the zero Header", got)
			}
		})
	}
}

// TestParseHeaderTruncated truncates every kind of message at every length. A prefix has a header
// if and only if it includes the content type.
func TestParseHeaderTruncated(t *testing.T) {
	long := strings.Repeat("g", 64)
	headers := map[string][]byte{
		"private":             privateMessage("group", 5, conversation.ContentCommit),
		"private, long group": privateMessage(long, 5, conversation.ContentCommit),
	}
	for sender := byte(senderMember); sender <= senderNewMemberCommit; sender++ {
		headers[fmt.Sprintf("public, sender type %d", sender)] = publicMessage("group", 5, sender, []byte("aad"), conversation.ContentCommit)
		headers[fmt.Sprintf("public, sender type %d, long", sender)] = publicMessage(long, 5, sender, []byte(long), conversation.ContentCommit)
	}
	for name, b := range headers {
		t.Run(name, func(t *testing.T) {
			whole, ok := conversation.ParseHeader(b)
			if !ok {
				t.Fatal("the whole message has no header")
			}
			headerLen := bytes.LastIndexByte(b[:len(b)-len("content and signature")+1], byte(conversation.ContentCommit)) + 1
			if bytes.HasPrefix(b, []byte{0, 1, 0, wirePrivate}) {
				headerLen = len(b) - len("sender data and ciphertext") - 1
			}
			for n := range b {
				got, ok := conversation.ParseHeader(b[:n:n])
				if ok != (n >= headerLen) {
					t.Fatalf("truncated to %d bytes, of which the header needs %d: ok = %v", n, headerLen, ok)
				}
				if ok && !sameHeader(got, whole) {
					t.Fatalf("truncated to %d bytes: %+v, want %+v", n, got, whole)
				}
			}
		})
	}
}

// FuzzParseHeader checks that an accepted header equals its own encoding.
func FuzzParseHeader(f *testing.F) {
	for _, b := range recordedMessages() {
		f.Add(b)
	}
	for sender := byte(senderMember); sender <= senderNewMemberCommit; sender++ {
		f.Add(publicMessage("group", 5, sender, []byte("aad"), conversation.ContentCommit))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, ok := conversation.ParseHeader(b)
		if !ok {
			if !sameHeader(h, conversation.Header{}) {
				t.Fatalf("got %+v with ok = false, want the zero Header", h)
			}
			return
		}
		if h.Content < conversation.ContentApplication || h.Content > conversation.ContentCommit {
			t.Fatalf("content type %d", h.Content)
		}
		front := append([]byte{0, 1, 0, b[3]}, vector(h.GroupID)...)
		front = binary.BigEndian.AppendUint64(front, h.Epoch)
		if !bytes.HasPrefix(b, front) {
			t.Fatalf("starts with % x, but was parsed as % x", b[:min(len(b), len(front))], front)
		}
		if b[3] == wirePrivate && b[len(front)] != byte(h.Content) {
			t.Fatalf("content type %d, but was parsed as %d", b[len(front)], h.Content)
		}
		again, ok := conversation.ParseHeader(append(b[:len(b):len(b)], 0xff))
		if !ok || !sameHeader(again, h) {
			t.Fatal("the result depends on bytes after the header")
		}
	})
}

func header(groupID string, epoch uint64, content conversation.ContentType) *conversation.Header {
	return &conversation.Header{GroupID: []byte(groupID), Epoch: epoch, Content: content}
}

func sameHeader(a, b conversation.Header) bool {
	return bytes.Equal(a.GroupID, b.GroupID) && a.Epoch == b.Epoch && a.Content == b.Content
}

// withRawGroupID returns a PrivateMessage with the given encoding of the group id.
func withRawGroupID(groupID string, epoch uint64) []byte {
	b := append([]byte{0, 1, 0, wirePrivate}, groupID...)
	b = binary.BigEndian.AppendUint64(b, epoch)
	return append(b, byte(conversation.ContentCommit), 0)
}

func withByte(b []byte, at int, to byte) []byte {
	b = bytes.Clone(b)
	b[at] = to
	return b
}
