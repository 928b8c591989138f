package blob

import (
	"context"
	"errors"
	"io"
)

// Join stores the objects with these keys, one after the other, as o. It fails unless they have o's size and hash.
func Join(ctx context.Context, s Store, o Object, keys []string) error {
	r, w := io.Pipe()
	defer func() { _ = r.Close() }() // ends the goroutine
	go func() { _ = w.CloseWithError(copyEach(ctx, s, w, keys)) }()
	return s.Put(ctx, o, r)
}

func copyEach(ctx context.Context, s Store, w io.Writer, keys []string) error {
	for _, key := range keys {
		part, err := s.Open(ctx, key)
		if err != nil {
			return err
		}
		_, err = io.Copy(w, part)
		if err := errors.Join(err, part.Close()); err != nil {
			return err
		}
	}
	return nil
}
