package blob

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Put implements [Store]. The object is on the disk when Put returns. Of two concurrent calls for one key, the
// earlier one fails.
func (d *Dir) Put(ctx context.Context, o Object, body io.Reader) error {
	if err := errors.Join(checkKey(o.Key), ctx.Err()); err != nil {
		return err
	}
	f, err := d.begin(o.Key)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, verified(o, body)); err == nil {
		err = f.Sync()
	}
	if err := d.replace(o.Key, f, err); err != nil {
		return err
	}
	return d.syncParents(o.Key)
}

// Link gives d an object of the Dir in path without using more space. It fails unless that has the right bytes and is
// on the same file system, and if d has the key. Objects are never changed in place, so the two stay independent.
func (d *Dir) Link(ctx context.Context, o Object, path string) error {
	from := &Dir{path: path}
	body, err := from.Open(ctx, o.Key)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := os.MkdirAll(filepath.Dir(d.file(o.Key)), 0o700); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, verified(o, body)); err != nil {
		return err
	}
	if err := os.Link(from.file(o.Key), d.file(o.Key)); err != nil {
		return err
	}
	return d.syncParents(o.Key)
}

// replace makes f the object, unless writing it has failed.
func (d *Dir) replace(key string, f *os.File, failure error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.incoming[key] != f {
		return errSuperseded
	}
	defer d.dropIncoming(key)
	if failure != nil {
		return failure
	}
	return os.Rename(f.Name(), d.file(key))
}

// Open implements [Store].
func (d *Dir) Open(_ context.Context, key string) (io.ReadCloser, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	f, err := os.Open(d.file(key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNotFound
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}
