package backups

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"filippo.io/age"
	"golang.org/x/sync/errgroup"

	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
)

const concurrentUploads = 4

// folderOf returns the folder of the files that are encrypted for a key. A new key thus gets all files again.
func folderOf(r age.Recipient) string {
	return fmt.Sprintf("%.4x/", sha256.Sum256(fmt.Append(nil, r)))
}

// CopyFiles encrypts those shared files of a backup into the bucket that it lacks. Call it before Copy.
func (b *Bucket) CopyFiles(ctx context.Context, from *Dir, backup Backup) error {
	keys, err := from.files.readList(ctx, backup.stamp())
	if err != nil {
		return err
	}
	folder, names := folderOf(b.recipient), make([]string, len(keys))
	for i, key := range keys {
		names[i] = folder + key
	}
	if err := b.files.writeList(ctx, backup.stamp(), names); err != nil {
		return err
	}
	stored, _, err := b.files.contents(ctx)
	if err != nil {
		return err
	}
	uploads, ctx := errgroup.WithContext(ctx)
	uploads.SetLimit(concurrentUploads)
	for i, key := range keys {
		uploads.Go(func() error {
			size, err := from.files.store.Stat(ctx, key)
			// The backup has reported a missing file. A complete copy is longer than its file.
			if errors.Is(err, blob.ErrNotFound) || err == nil && stored[names[i]] > size || ctx.Err() != nil {
				return context.Cause(ctx)
			}
			file, err := from.files.store.Open(ctx, key)
			if err != nil {
				return err
			}
			defer file.Close()
			return b.put(ctx, b.files.prefix+names[i], file, size)
		})
	}
	return uploads.Wait()
}

// Files returns the shared files in the bucket.
func (b *Bucket) Files(keys []age.Identity) filecopy.Source {
	return encryptedFiles{keys, func(ctx context.Context, name string) (io.ReadCloser, error) {
		return b.s3.Open(ctx, b.files.prefix+name)
	}}
}

// DownloadedFiles returns the shared files that were downloaded from a bucket together with a copy.
func DownloadedFiles(backup string, keys []age.Identity) filecopy.Source {
	folder := os.DirFS(folderBeside(backup))
	return encryptedFiles{keys, func(_ context.Context, name string) (io.ReadCloser, error) { return folder.Open(name) }}
}

type encryptedFiles struct {
	keys []age.Identity
	open func(ctx context.Context, name string) (io.ReadCloser, error)
}

func (e encryptedFiles) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	for _, identity := range e.keys {
		var recipient age.Recipient
		switch secret := identity.(type) {
		case *age.X25519Identity:
			recipient = secret.Recipient()
		case *age.HybridIdentity:
			recipient = secret.Recipient()
		}
		body, err := e.open(ctx, folderOf(recipient)+key)
		if errors.Is(err, blob.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		plain, err := age.Decrypt(body, identity)
		if err != nil {
			return nil, errors.Join(err, body.Close())
		}
		return struct {
			io.Reader
			io.Closer
		}{plain, body}, nil
	}
	return nil, blob.ErrNotFound
}
