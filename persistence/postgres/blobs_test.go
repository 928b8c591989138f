package postgres

import (
	"bytes"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
	"pgregory.net/rapid"
)

// Blobs have the same encoding as other arrays of bytea, but allocate their buffer only
// once.
func TestBlobsEncoding(t *testing.T) {
	plain, withBlobs := pgtype.NewMap(), pgtype.NewMap()
	registerBlobs(withBlobs)
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOf(rapid.OneOf(rapid.SliceOfN(rapid.Byte(), 0, 50), rapid.Just([]byte(nil)))).Draw(t, "blobs")
		if all == nil {
			all = [][]byte{}
		}
		before := []byte("before")
		want, err := plain.Encode(pgtype.ByteaArrayOID, pgtype.BinaryFormatCode, all, before)
		if err != nil {
			t.Fatal(err)
		}
		got, err := withBlobs.Encode(pgtype.ByteaArrayOID, pgtype.BinaryFormatCode, blobs(all), before)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("blobs: got %x, %v; want %x", got, err, want)
		}
		other, err := withBlobs.Encode(pgtype.ByteaArrayOID, pgtype.BinaryFormatCode, all, before)
		if err != nil || !bytes.Equal(other, want) {
			t.Errorf("a plain slice: got %x, %v; want %x", other, err, want)
		}
	})
	batch := make(blobs, 1024)
	for i := range batch {
		batch[i] = make([]byte, 1024)
	}
	_, _ = withBlobs.Encode(pgtype.ByteaArrayOID, pgtype.BinaryFormatCode, batch, nil) // caches the plan
	allocated := testing.AllocsPerRun(5, func() {
		if _, err := withBlobs.Encode(pgtype.ByteaArrayOID, pgtype.BinaryFormatCode, batch, nil); err != nil {
			t.Error(err)
		}
	})
	if allocated > 3 {
		t.Errorf("got %v allocations per batch, want at most 3", allocated)
	}
}
