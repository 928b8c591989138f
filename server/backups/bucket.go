package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"

	"catbird/persistence/blob"
	"catbird/server/config"
)

// Bucket holds the encrypted copies of one service's backups.
type Bucket struct {
	s3        *blob.S3
	prefix    string
	recipient age.Recipient
	files     pool
}

var notInKey = regexp.MustCompile(`[^a-z0-9]+`)

// OpenBucket returns the bucket of checked settings, without connecting to it. Services with different DIDs can share
// it. The caller calls Close.
func OpenBucket(cfg *config.Backups, serviceDID string) (b *Bucket, err error) {
	did, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(serviceDID), "did:web:"), "#")
	folder := fmt.Sprintf("catbird-%.200s/", notInKey.ReplaceAllString(did, "-"))
	b = &Bucket{prefix: folder + filePrefix}
	if b.recipient, err = cfg.Recipient(); err != nil {
		return nil, err
	}
	b.s3, err = blob.OpenS3(blob.S3Config{
		Bucket: cfg.S3Bucket, Endpoint: cfg.S3Endpoint, Region: cfg.S3Region, AccessKeyID: cfg.S3AccessKeyID, SecretAccessKey: cfg.S3SecretAccessKey.Reveal(),
	})
	b.files = pool{b.s3, folder + FilesName + "/"}
	return b, err
}

// Close closes idle connections.
func (b *Bucket) Close() { b.s3.Close() }

// Copy encrypts a backup into the bucket, without a temporary file, and returns its key.
func (b *Bucket) Copy(ctx context.Context, backup Backup) (key string, err error) {
	f, err := os.Open(backup.Name)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	key = b.prefix + backup.stamp()
	return key, b.put(ctx, key, f, backup.Size)
}

func (b *Bucket) put(ctx context.Context, key string, plain io.Reader, size int64) error {
	encrypted, err := age.EncryptReader(plain, b.recipient)
	if err != nil {
		return err
	}
	sent := new(byteCount)
	if err := b.s3.PutStream(ctx, key, io.TeeReader(encrypted, sent), size); err != nil {
		return err
	}
	stored, err := b.s3.Stat(ctx, key)
	if err == nil && stored != int64(*sent) {
		err = errors.Join(fmt.Errorf("the bucket has stored %d of %d bytes", stored, *sent), b.s3.Delete(ctx, key))
	}
	return err
}

// Prune deletes the copies that have [Expired], given the latest one, and the files that only they have.
func (b *Bucket) Prune(ctx context.Context, latest Backup, days int) error {
	var all []Backup
	kept := map[string]bool{}
	for entry, err := range b.s3.List(ctx, b.prefix) {
		if err != nil {
			return err
		}
		kept[entry.Key] = true
		if at, ok := parseTime(entry.Key, b.prefix, "", latest.Time); ok {
			all = append(all, Backup{entry.Key, at, entry.Size})
		}
	}
	slices.SortFunc(all, func(a, b Backup) int { return a.Time.Compare(b.Time) })
	for _, old := range Expired(all, days) {
		if err := b.s3.Delete(ctx, old.Name); err != nil {
			return err
		}
		delete(kept, old.Name)
	}
	_, err := b.files.sweep(ctx, func(stamp string) bool { return kept[b.prefix+stamp] }, nil)
	return err
}

type byteCount int64

// Write implements io.Writer.
func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}
