package transport

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"catbird/conversation"
)

// A later version may send items, fields and commands that this one does not support.
func TestPartlyUnderstoodRequestsAreRefused(t *testing.T) {
	n := startNode(t, &fakeHandler{serve: func(_ context.Context, r Request) Response {
		t.Errorf("executed %+v", r)
		return served(r)
	}}, nil)
	type fields map[int]any
	change := func(op conversation.Op, command fields) fields {
		return fields{1: "00aa", 9: fields{5: op, 6: command}}
	}
	s := openStream(t, n)
	write(t, s, 99, fields{1: "an unknown item"})
	for name, request := range map[string]any{
		"field of a query":   fields{1: "00aa", 2: "did:plc:alice", 99: true},
		"field of a change":  fields{1: "00aa", 9: fields{5: conversation.OpSend, 6: fields{}, 99: true}},
		"command":            change("unknown", fields{}),
		"no command":         fields{1: "00aa", 9: fields{5: conversation.OpSend}},
		"field of a command": change(conversation.OpCommit, fields{1: []byte{1}, 99: true}),
		"nested field":       change(conversation.OpAddMembers, fields{4: []fields{{1: "did:plc:bob", 99: true}}}),
		"type of a field":    change(conversation.OpCommit, fields{1: true}),
		"no request":         "text",
	} {
		write(t, s, itemRequest, request)
		item, err := s.items.next()
		if err != nil {
			t.Fatal(err)
		}
		if r, err := decodeResponse(item.Body); err != nil || r.Status != statusUnsupported {
			t.Errorf("%s: got %+v, %v; want %s", name, r, err, statusUnsupported)
		}
		if _, err := s.callLarge(testContext(t), must(cbor.Marshal(request))); !errors.Is(err, ErrUnsupported) || !errors.Is(err, ErrUnreachable) {
			t.Errorf("%s, as a large request: got %v, want %v", name, err, ErrUnsupported)
		}
	}
	if left := n.server.bytes.Load(); left != 0 {
		t.Errorf("%d bytes stay reserved, want 0", left)
	}
}

func TestRequestsNeedOnlyTheFeaturesThatTheyUse(t *testing.T) {
	n := startNode(t, &fakeHandler{}, func(s *Server) { s.features = supported.without("replace_convo commit.3") })
	c := newTestClient(t, nil)
	for _, tt := range []struct {
		command conversation.Command
		want    error
	}{
		{conversation.Commit{Commit: []byte{1}}, nil},
		{conversation.Leave{GroupInfo: []byte{1}}, nil},
		{conversation.Commit{Commit: []byte{1}, GroupInfo: []byte{1}}, ErrUnsupported},
		{conversation.Replace{}, ErrUnsupported},
	} {
		r := newSendRequest("1", 0)
		r.Change.Command = tt.command
		if _, err := c.Call(testContext(t), "b", n.address, r); !errors.Is(err, tt.want) {
			t.Errorf("%+v: got %v, want %v", tt.command, err, tt.want)
		}
	}
}

// changeMessage must carry every field of a request, or an owner would silently lose it.
func TestEveryFieldOfAChangeIsSent(t *testing.T) {
	want := conversation.Request{ID: "i", Convo: "c", Caller: "a", Key: "k", Digest: []byte{1}, Retry: true, RemovedDevices: []string{"d"}, Command: conversation.Leave{}}
	for field, value := range reflect.ValueOf(want).Fields() {
		if value.IsZero() {
			t.Errorf("add %s to changeMessage and to this test", field.Name)
		}
	}
	got, _, err := decodeRequest(must(cbor.Marshal(newRequestMessage(&Request{Change: &want}, 0))))
	if err != nil || !reflect.DeepEqual(got.Change, &want) {
		t.Errorf("got %+v, %v; want %+v", got.Change, err, want)
	}
}
