package blob

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// incomingDir holds the files of uploads in progress.
const incomingDir = "incoming"

var (
	errExists     = errors.New("the file has already been uploaded")
	errSuperseded = errors.New("the upload was deleted or started again")
	errWrongBytes = errors.New("the body does not have the announced size and hash")
)

// Dir is a [Store] in a directory that belongs to one process. It is also the handler of its URLs, which are valid
// only until the process ends. Objects are spread over 256 subdirectories, with underscores for the slashes in their
// keys.
type Dir struct {
	// Logger receives the errors of the disk during requests. Set it before the first request.
	Logger *slog.Logger
	// Reserve is the number of bytes that uploads leave free on the disk. 0 selects a default. Set it before the
	// first request.
	Reserve int64

	path string

	mu       sync.Mutex
	incoming map[string]*os.File // by key
}

var _ Store = (*Dir)(nil)

// OpenDir returns the store in path. The first upload creates the directory; OpenDir checks that it can.
func OpenDir(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err == nil {
		err = checkWritable(path)
	}
	if err != nil {
		return nil, err
	}
	d := &Dir{Logger: slog.New(slog.DiscardHandler), path: path, incoming: map[string]*os.File{}}
	d.removeAbandoned()
	return d, nil
}

// checkWritable checks the directory, or its nearest ancestor that exists.
func checkWritable(path string) error {
	err := unix.Access(path+"/.", unix.W_OK)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return checkWritable(parent)
	}
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w", path, err)
	}
	return nil
}

func (d *Dir) file(key string) string {
	hash := sha256.Sum256([]byte(key))
	return filepath.Join(d.path, hex.EncodeToString(hash[:1]), strings.ReplaceAll(key, "/", "_"))
}

// Stat implements [Store].
func (d *Dir) Stat(_ context.Context, key string) (int64, error) {
	if err := checkKey(key); err != nil {
		return 0, err
	}
	info, err := os.Stat(d.file(key))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, ErrNotFound
	}
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Delete implements [Store]. It also ends an upload in progress.
func (d *Dir) Delete(_ context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	d.mu.Lock()
	d.dropIncoming(key)
	d.mu.Unlock()
	return ignoreMissing(os.Remove(d.file(key)))
}

// List implements [Store].
func (d *Dir) List(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		d.removeAbandoned()
		for i := range 256 {
			entries, err := d.listShard(byte(i), prefix)
			if err = errors.Join(err, ctx.Err()); err != nil {
				yield(Entry{}, err)
				return
			}
			for _, e := range entries {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

func (d *Dir) listShard(shard byte, prefix string) ([]Entry, error) {
	files, err := os.ReadDir(filepath.Join(d.path, hex.EncodeToString([]byte{shard})))
	if err != nil {
		return nil, ignoreMissing(err)
	}
	var entries []Entry
	for _, f := range files {
		key := strings.ReplaceAll(f.Name(), "_", "/")
		if !strings.HasPrefix(key, prefix) || checkKey(key) != nil {
			continue
		}
		if info, err := f.Info(); err == nil {
			entries = append(entries, Entry{Key: key, Size: info.Size(), Modified: info.ModTime()})
		} else if ignoreMissing(err) != nil {
			return nil, err
		}
	}
	return entries, nil
}

// write stores the object if body has its size and hash. The object is on the disk when write returns.
func (d *Dir) write(o Object, body io.Reader) error {
	f, err := d.begin(o.Key)
	if err != nil {
		return err
	}
	hash := sha256.New()
	n, err := io.Copy(io.MultiWriter(f, hash), io.LimitReader(body, o.Size+1))
	if err == nil && (n != o.Size || [sha256.Size]byte(hash.Sum(nil)) != o.SHA256) {
		err = errWrongBytes
	}
	if err == nil {
		err = f.Sync()
	}
	if err := d.finish(o.Key, f, err); err != nil {
		return err
	}
	return d.syncParents(o.Key)
}

// begin creates the file of an upload. It ends an earlier attempt, so that one URL cannot fill the disk.
func (d *Dir) begin(key string) (*os.File, error) {
	d.removeAbandoned()
	incoming := filepath.Join(d.path, incomingDir)
	if err := errors.Join(os.MkdirAll(incoming, 0o700), os.MkdirAll(filepath.Dir(d.file(key)), 0o700)); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(incoming, "")
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.dropIncoming(key)
	d.incoming[key] = f
	return f, nil
}

// finish makes f the object, unless the upload has failed.
func (d *Dir) finish(key string, f *os.File, failure error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.incoming[key] != f {
		return errSuperseded
	}
	defer d.dropIncoming(key)
	if failure != nil {
		return failure
	}
	if _, err := os.Stat(d.file(key)); err == nil {
		return errExists
	}
	return os.Rename(f.Name(), d.file(key))
}

// dropIncoming closes and removes the file of an upload. The caller holds the lock.
func (d *Dir) dropIncoming(key string) {
	if f := d.incoming[key]; f != nil {
		_ = f.Close()           // it has been synced, or is not needed
		_ = os.Remove(f.Name()) // it may have been renamed
		delete(d.incoming, key)
	}
}

// removeAbandoned removes the files of uploads that a crash has interrupted.
func (d *Dir) removeAbandoned() {
	incoming := filepath.Join(d.path, incomingDir)
	files, _ := os.ReadDir(incoming) // the next upload reports a fault of the directory
	for _, f := range files {
		if info, err := f.Info(); err == nil && time.Since(info.ModTime()) > 2*stallTimeout {
			_ = os.Remove(filepath.Join(incoming, f.Name())) // the next call tries again
		}
	}
}

// syncParents makes the object's name durable, with the directories that its upload may have created.
func (d *Dir) syncParents(key string) error {
	for _, path := range []string{filepath.Dir(d.file(key)), d.path, filepath.Dir(d.path)} {
		dir, err := os.Open(path)
		if err == nil {
			err = errors.Join(dir.Sync(), dir.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
