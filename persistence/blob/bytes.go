package blob

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
)

// maxRead limits what is read into memory.
const maxRead = 8 << 20

// Write stores a small object, and replaces one with the same key.
func Write(ctx context.Context, s Store, key string, data []byte) error {
	return s.Put(ctx, describe(key, data), bytes.NewReader(data))
}

// Read returns an object of at most 8 MiB, or ErrNotFound.
func Read(ctx context.Context, s Store, key string) (data []byte, err error) {
	err = Retry(ctx, func() error {
		r, err := s.Open(ctx, key)
		if err == nil {
			data, err = readAndClose(r)
		}
		return err
	})
	return data, err
}

func describe(key string, data []byte) Object {
	return Object{Key: key, Size: int64(len(data)), SHA256: sha256.Sum256(data)}
}

func readAndClose(r io.ReadCloser) ([]byte, error) {
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, maxRead+1))
	if len(data) > maxRead {
		return nil, fmt.Errorf("blob: more than %d bytes to read", maxRead)
	}
	return data, err
}

// verifiedReader withholds the last bytes of its source unless the source has the size and the hash of an object.
// A request with a wrong body is therefore never complete.
type verifiedReader struct {
	source io.Reader
	want   [sha256.Size]byte
	left   int64
	hash   hash.Hash
	end    error // io.EOF once the source is verified
}

func verified(o Object, source io.Reader) *verifiedReader {
	return &verifiedReader{source: source, want: o.SHA256, left: o.Size, hash: sha256.New()}
}

func (v *verifiedReader) Read(b []byte) (n int, err error) {
	if v.end != nil {
		return 0, v.end
	}
	if v.left > 0 {
		n, err = v.source.Read(b[:min(int64(len(b)), v.left)])
		v.hash.Write(b[:n])
		v.left -= int64(n)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		v.end = err
	case v.left == 0:
		v.end = v.verify()
	case err != nil:
		v.end = errWrongBytes
	}
	if v.end != nil && !errors.Is(v.end, io.EOF) {
		return 0, v.end
	}
	return n, v.end
}

// verify returns io.EOF if the source has ended with the right hash.
func (v *verifiedReader) verify() error {
	extra, err := io.CopyN(io.Discard, v.source, 1)
	if extra > 0 || [sha256.Size]byte(v.hash.Sum(nil)) != v.want {
		return errWrongBytes
	}
	return err
}
