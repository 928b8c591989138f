package blob

import (
	"context"
	"io"
)

// Reader reads the objects of a [Store].
type Reader interface {
	Open(ctx context.Context, key string) (io.ReadCloser, error)
	Stat(ctx context.Context, key string) (size int64, err error)
}

// ReadDir returns the objects of the [Dir] in path. The directory may be read-only, absent, or in use by a node.
func ReadDir(path string) Reader { return &Dir{path: path} }
