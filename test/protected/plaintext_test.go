package protected

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls"
	"catbird/mls/mlstest"
)

func testPlainText(t *testing.T, api *catbird.Client) {
	w := newAccepted(t, api)
	text, valid := []byte("Hi from curl"), w.message(private, conversation.ContentApplication)
	header := valid[:bytes.Index(valid, []byte("sender"))-2]
	first, second := w.adding(w.alice, mlstest.Change{}, w.dave), w.adding(w.alice, mlstest.Change{}, w.dave)
	before := w.visible()

	e := w.fails(w.send(w.bob, text), conversation.InvalidRequest, conversation.ReasonNotPrivate)
	if e.Status != http.StatusBadRequest || !strings.Contains(e.Message, "protected") {
		t.Errorf("got %d %q, want 400 with the cause", e.Status, e.Message)
	}
	w.fails(w.send(w.bob, w.bob.device.KeyPackage().Message), conversation.InvalidRequest, conversation.ReasonNotPrivate)
	for _, message := range [][]byte{header, slices.Concat(header, text), valid[:len(valid)-1], slices.Concat(valid, text)} {
		w.fails(w.send(w.bob, message), conversation.InvalidRequest, mls.Malformed)
	}
	w.fails(w.send(w.bob, mlstest.PrivateMessage([]byte("another group"), w.group.Epoch, text)), conversation.InvalidRequest, "")
	for _, in := range []catbird.SendMessage{{EmbedType: "link"}, {EmbedURI: "https://example.org/secret"}} {
		in.ConvoID, in.Epoch, in.Ciphertext = w.id, int64(w.group.Epoch), valid
		_, err := w.bob.SendMessage(t.Context(), in)
		w.fails(err, conversation.InvalidRequest, conversation.ReasonNotPrivate)
	}
	for _, r := range []*request{
		w.commit(w.bob, mlstest.Change{}).with(func(r *request) { r.commit = text }),
		w.commit(w.bob, mlstest.Change{}).with(func(r *request) { r.info = text }),
		w.removing(w.alice, w.bob, mlstest.Change{}).with(func(r *request) { r.commit = text }),
		first.with(func(r *request) { r.commit = text }),
		second.with(func(r *request) { r.welcome = text }),
	} {
		w.fails(r.send(), conversation.InvalidCommit, mls.Malformed)
	}
	if w.visible() != before {
		t.Error("a refused request changed the conversation")
	}
	for _, size := range []int{63, 64, 1<<14 - 1, 1 << 14} { // where the form of a length changes
		w.ok(w.send(w.bob, mlstest.PrivateMessage(w.group.ID, w.group.Epoch, make([]byte, size))))
	}
}
