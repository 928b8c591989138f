package filecopy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"sync"

	"catbird/persistence"
	"catbird/persistence/blob"
)

// maxFailuresInARow tells an outage of a source from a file that cannot be read.
const maxFailuresInARow = 20

var (
	errAbsent  = errors.New("the file does not exist")
	errDamaged = errors.New("the file does not have the size and the hash of the upload")
)

// Source has files. Open returns [blob.ErrNotFound] for others.
type Source interface {
	Open(ctx context.Context, key string) (io.ReadCloser, error)
}

// Target receives files. Put must leave no file if body fails.
type Target interface {
	Source
	Put(ctx context.Context, o blob.Object, body io.Reader) error
}

// Job describes a copy.
type Job struct {
	// Listed lists the files. Live shows whether one has been deleted since, and defaults to Listed.
	Listed, Live persistence.LiveUploads
	To           Target
	// From is empty to only verify the target.
	From []Source
	// Remove deletes from the target a copy whose upload was deleted meanwhile. If it is nil, the copy stays.
	Remove func(ctx context.Context, key string) error
	// Progress may be nil. It is called after each file, never concurrently.
	Progress func(Result)
}

// Result counts the files of a copy.
type Result struct {
	// Verified is the number of files that the target has now, and Copied how many of them this call wrote.
	Verified, Copied int64
	// Missing are files that nobody has. Damaged have the wrong bytes. Unreadable could not be read.
	Missing, Damaged, Unreadable persistence.Finding
}

// Lacking returns the number of files that the target does not have.
func (r *Result) Lacking() int64 { return r.Missing.Count + r.Damaged.Count + r.Unreadable.Count }

// Copy gives the target all files that it lacks. It fails if the target does, or if no source works.
func Copy(ctx context.Context, job Job) (result Result, err error) {
	var mu sync.Mutex
	failures := 0
	err = eachUpload(ctx, job.Listed, func(ctx context.Context, u persistence.ListedUpload) error {
		copied, cause, err := job.copyFile(ctx, u)
		if err == nil && cause != nil {
			var live bool
			if live, err = isLive(ctx, cmp.Or(job.Live, job.Listed), u); !live || !u.Confirmed && isLoss(cause) {
				return err
			}
		}
		if err = cmp.Or(context.Cause(ctx), err); err != nil {
			return fmt.Errorf("upload %s: %w", u.ID, err)
		}
		mu.Lock()
		defer mu.Unlock()
		result.add(u, copied, cause)
		if failures++; cause == nil || isLoss(cause) {
			failures = 0
		} else if failures >= maxFailuresInARow {
			return fmt.Errorf("cannot read the files: %w", cause)
		}
		if job.Progress != nil {
			job.Progress(result)
		}
		return nil
	})
	return result, err
}

func isLoss(cause error) bool { return errors.Is(cause, errAbsent) || errors.Is(cause, errDamaged) }

func (r *Result) add(u persistence.ListedUpload, copied bool, cause error) {
	switch {
	case cause == nil:
		if r.Verified++; copied {
			r.Copied++
		}
	case errors.Is(cause, errAbsent):
		addExample(&r.Missing, u, cause)
	case errors.Is(cause, errDamaged):
		addExample(&r.Damaged, u, cause)
	default:
		addExample(&r.Unreadable, u, cause)
	}
}

// copyFile returns a cause if the target does not get the file, and an error if the target has failed.
func (j *Job) copyFile(ctx context.Context, u persistence.ListedUpload) (copied bool, cause, err error) {
	if cause = verify(ctx, j.To, u); cause == nil {
		return false, nil, nil
	}
	o := blob.Object{Key: persistence.UploadKey(u.ID), Size: u.Size}
	copy(o.SHA256[:], u.SHA256)
	for _, source := range j.From {
		var failure error
		err := blob.Retry(ctx, func() (err error) {
			failure, err = read(ctx, source, u, func(body io.Reader) error { return j.To.Put(ctx, o, body) })
			return cmp.Or(failure, err)
		})
		if failure == nil && err == nil {
			cause, err = j.checkCopy(ctx, u)
			return cause == nil && err == nil, cause, err
		}
		if failure == nil {
			return false, nil, err
		}
		if errors.Is(cause, errAbsent) {
			cause = failure
		}
	}
	return false, cause, nil
}

// checkCopy reads a copy back. A node marks an upload as deleted before it deletes the file, so it will also
// delete every copy whose upload is still live after it was written.
func (j *Job) checkCopy(ctx context.Context, u persistence.ListedUpload) (cause, err error) {
	failure := verify(ctx, j.To, u)
	if j.Remove != nil {
		if live, err := isLive(ctx, cmp.Or(j.Live, j.Listed), u); err != nil {
			return nil, err
		} else if !live {
			return errAbsent, j.Remove(ctx, persistence.UploadKey(u.ID))
		}
	}
	if failure != nil {
		return nil, fmt.Errorf("read the copy back: %w", failure)
	}
	return nil, nil
}

func verify(ctx context.Context, from Source, u persistence.ListedUpload) error {
	return blob.Retry(ctx, func() error {
		return cmp.Or(read(ctx, from, u, func(body io.Reader) error {
			_, err := io.Copy(io.Discard, body)
			return err
		}))
	})
}

// read passes a file to use, and returns the errors of the source and of use.
func read(ctx context.Context, from Source, u persistence.ListedUpload, use func(io.Reader) error) (failure, err error) {
	body, failure := from.Open(ctx, persistence.UploadKey(u.ID))
	if errors.Is(failure, blob.ErrNotFound) {
		return errAbsent, nil
	} else if failure != nil {
		return failure, nil
	}
	defer body.Close()
	r := &checkedReader{body: body, hash: sha256.New(), left: u.Size, want: u.SHA256}
	err = use(r)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failure, err
}

// checkedReader withholds the last bytes of a damaged file, so that no target stores it.
type checkedReader struct {
	mu      sync.Mutex // an HTTP client can still read after it has returned
	body    io.Reader
	hash    hash.Hash
	left    int64
	want    []byte
	failure error
}

func (r *checkedReader) Read(p []byte) (int, error) {
	n, err := r.body.Read(p)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hash.Write(p[:n])
	r.left -= int64(n)
	switch ended := errors.Is(err, io.EOF); {
	case err != nil && !ended:
		r.failure = err
	case r.left < 0, r.left > 0 && ended, r.left == 0 && !bytes.Equal(r.hash.Sum(nil), r.want):
		r.failure = errDamaged
	default:
		return n, err
	}
	return 0, r.failure
}
