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
}

var notInKey = regexp.MustCompile(`[^a-z0-9]+`)

// OpenBucket returns the bucket of checked settings, without connecting to it. Services with different DIDs can share
// it. The caller calls Close.
func OpenBucket(cfg *config.Backups, serviceDID string) (b *Bucket, err error) {
	did, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(serviceDID), "did:web:"), "#")
	b = &Bucket{prefix: fmt.Sprintf("catbird-%.200s/%s", notInKey.ReplaceAllString(did, "-"), filePrefix)}
	if b.recipient, err = cfg.Recipient(); err != nil {
		return nil, err
	}
	b.s3, err = blob.OpenS3(blob.S3Config{
		Bucket: cfg.S3Bucket, Endpoint: cfg.S3Endpoint, Region: cfg.S3Region, AccessKeyID: cfg.S3AccessKeyID, SecretAccessKey: cfg.S3SecretAccessKey.Reveal(),
	})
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
	encrypted, err := age.EncryptReader(f, b.recipient)
	if err != nil {
		return "", err
	}
	key, sent := b.prefix+backup.Time.Format(timeLayout), new(byteCount)
	if err := b.s3.PutStream(ctx, key, io.TeeReader(encrypted, sent), backup.Size); err != nil {
		return "", err
	}
	stored, err := b.s3.Stat(ctx, key)
	if err == nil && stored != int64(*sent) {
		err = fmt.Errorf("the bucket has stored %d of %d bytes", stored, *sent)
	}
	return key, err
}

// Prune deletes the copies that have [Expired], given the latest one.
func (b *Bucket) Prune(ctx context.Context, latest Backup, days int) error {
	var all []Backup
	for entry, err := range b.s3.List(ctx, b.prefix) {
		if err != nil {
			return err
		}
		if at, ok := parseTime(entry.Key, b.prefix, "", latest.Time); ok {
			all = append(all, Backup{entry.Key, at, entry.Size})
		}
	}
	slices.SortFunc(all, func(a, b Backup) int { return a.Time.Compare(b.Time) })
	for _, old := range Expired(all, days) {
		if err := b.s3.Delete(ctx, old.Name); err != nil {
			return err
		}
	}
	return nil
}

type byteCount int64

// Write implements io.Writer.
func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}
