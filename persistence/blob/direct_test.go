package blob_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"catbird/persistence/blob"
)

func testPutAndOpen(t *testing.T, s subject) {
	const key = "direct/a"
	expect := func(want []byte) {
		t.Helper()
		if got, err := blob.Read(t.Context(), s, key); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("read %d bytes, error %v, want %d bytes", len(got), err, len(want))
		}
	}
	if _, err := s.Open(t.Context(), key); !errors.Is(err, blob.ErrNotFound) {
		t.Fatalf("Open of a missing object: %v", err)
	}
	for _, data := range [][]byte{randomBytes(300_000), nil, []byte("kept")} {
		if err := blob.Write(t.Context(), s, key, data); err != nil {
			t.Fatal(err)
		}
		expect(data)
	}
	o := blob.Object{Key: key, Size: 5, SHA256: sha256.Sum256([]byte("right"))}
	for name, body := range map[string]io.Reader{
		"other bytes": strings.NewReader("wrong"), "too few": strings.NewReader("righ"), "too many": strings.NewReader("rights"),
		"a failure": io.MultiReader(strings.NewReader("ri"), iotest.ErrReader(errors.New("broken"))),
	} {
		if s.Put(t.Context(), o, body) == nil {
			t.Errorf("Put accepted %s", name)
		}
		expect([]byte("kept"))
	}
	if err := s.Put(t.Context(), o, iotest.OneByteReader(strings.NewReader("right"))); err != nil {
		t.Fatal(err)
	}
	expect([]byte("right"))
}

// testVersioning checks a bucket that keeps old versions: a deleted object is gone for the store, and its key is free.
func testVersioning(t *testing.T, s subject, bucket *blob.S3) {
	if err := bucket.EnableVersioning(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := bucket.Probe(t.Context()); err != nil || !bucket.Features().Conditional {
		t.Fatalf("features %+v, error %v", bucket.Features(), err)
	}
	for _, text := range []string{"first", "second"} {
		s.store(t, "versioned/a", []byte(text))
		s.expectContent(t, "versioned/a", []byte(text))
		if err := s.Delete(t.Context(), "versioned/a"); err != nil {
			t.Fatal(err)
		}
		s.expectMissing(t, "versioned/a")
		if _, err := s.Open(t.Context(), "versioned/a"); !errors.Is(err, blob.ErrNotFound) {
			t.Errorf("Open of a deleted object: %v", err)
		}
		for e, err := range s.List(t.Context(), "versioned/") {
			t.Errorf("after the deletion: %+v, %v", e, err)
		}
	}
	if versions, err := bucket.CountVersions(t.Context(), "versioned/"); err != nil || versions != 2 {
		t.Errorf("the bucket has kept %d versions, error %v", versions, err)
	}
	for _, text := range []string{"first", "second"} {
		if err := blob.Write(t.Context(), s, "versioned/b", []byte(text)); err != nil {
			t.Fatal(err)
		}
		s.expectContent(t, "versioned/b", []byte(text))
	}
}
