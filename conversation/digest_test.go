package conversation_test

import (
	"bytes"
	"reflect"
	"testing"

	"catbird/conversation"
)

// test/upgrade compares digests with those that the releases stored.
func TestAddedFieldsKeepTheDigest(t *testing.T) {
	type before struct{ Commit []byte }
	type after struct {
		Commit []byte
		Tree   []byte `digest:"tree"`
		Proof  []byte `digest:"proof"`
	}
	x := []byte("x")
	if !bytes.Equal(conversation.DigestOf(before{x}), conversation.DigestOf(after{Commit: x})) {
		t.Error("fields that are not set change the digest")
	}
	seen := map[string]bool{}
	for _, v := range []after{{x, nil, nil}, {x, x, nil}, {x, nil, x}, {x, x, x}} {
		digest := string(conversation.DigestOf(v))
		if seen[digest] {
			t.Errorf("%+v has the digest of another request", v)
		}
		seen[digest] = true
	}
}

func TestMessageDigestIsComputedFromAllFields(t *testing.T) {
	if n := reflect.TypeFor[conversation.Send]().NumField(); n != 8 {
		t.Errorf("Send has %d fields: the stores compute its digest from the log, so set Row.Digest for the new field, and then update this test", n)
	}
}
