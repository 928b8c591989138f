// Package blob stores the encrypted files that are attached to messages.
//
// Except in [Join], a node does not handle an upload. It signs a URL, and the client sends or fetches the bytes
// there. [Dir] keeps files in a directory and serves its own URLs. [S3] keeps them in a bucket, which clients reach
// directly.
//
// Both guarantee that an upload has the size that was signed, is visible only when it is complete, and is never
// served as a page. Dir also verifies the hash, and never lets an upload replace an object. Some S3 services do
// neither (see [S3.Probe]), so readers must verify the hash. The package has no owners, quotas or expiry.
package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"time"
)

// ErrNotFound means that no object has the key.
var ErrNotFound = errors.New("blob: object not found")

// Object describes the bytes that a client will upload.
type Object struct {
	// Key has at most 255 letters, digits and hyphens, in segments that are separated by slashes.
	Key    string
	Size   int64
	SHA256 [32]byte
}

// Request is where a client sends its PUT, and the headers that it must send. A URL that starts with a slash is
// relative to the service.
type Request struct {
	URL     string
	Headers map[string]string
}

// Entry is a stored object.
type Entry struct {
	Key      string
	Size     int64
	Modified time.Time
}

// Store holds objects. It is safe for concurrent use.
type Store interface {
	// SignPut allows one upload of these bytes, which must start within ttl. If the object exists, the
	// upload leaves it unchanged, and may be answered with status 412.
	SignPut(ctx context.Context, o Object, ttl time.Duration) (Request, error)
	// SignGet returns a URL that serves the object as a download of type application/octet-stream for ttl.
	SignGet(ctx context.Context, key string, ttl time.Duration) (string, error)
	// Put stores body if it has the object's size and hash, and atomically replaces an object with the same key.
	// A request is repeated only if body is an [io.ReaderAt] and an [io.Seeker].
	Put(ctx context.Context, o Object, body io.Reader) error
	// Open returns the object's bytes, or ErrNotFound. The caller closes the reader.
	Open(ctx context.Context, key string) (io.ReadCloser, error)
	// Stat returns the object's size, or ErrNotFound.
	Stat(ctx context.Context, key string) (size int64, err error)
	// Delete removes the object, if it exists.
	Delete(ctx context.Context, key string) error
	// List returns the objects whose keys start with prefix, in no particular order. It ends after an error.
	// Objects may be deleted during the iteration.
	List(ctx context.Context, prefix string) iter.Seq2[Entry, error]
}

// TempPrefix starts the keys of objects that are not needed for longer than an upload takes.
const TempPrefix = "catbird/tmp/"

const (
	maxKeyLength = 255
	contentType  = "application/octet-stream"
	disposition  = "attachment"
)

var keyPattern = regexp.MustCompile(`^[A-Za-z0-9-]+(/[A-Za-z0-9-]+)*$`)

func checkKey(key string) error {
	if len(key) > maxKeyLength || !keyPattern.MatchString(key) {
		return fmt.Errorf("blob: invalid key %q", key)
	}
	return nil
}
