package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"golang.org/x/sys/unix"

	"catbird/persistence/blob"
	"catbird/persistence/blob/awschain"
	"catbird/server/config"
	"catbird/server/files"
)

// blobsDir is the directory of attachments in DATA_DIR.
const blobsDir = "blobs"

// OpenFiles opens the bucket or the directory configured in cfg, without checking whose it is. To change it, use
// [GuardFiles]. The store is nil for a cluster without a bucket. Unless there is an error, the caller calls release.
func OpenFiles(ctx context.Context, cfg *config.Config) (store blob.Store, release func(), err error) {
	if cfg.Attachments.S3Bucket != "" {
		bucket, err := openBucket(ctx, &cfg.Attachments)
		if err != nil {
			return nil, nil, err
		}
		return bucket, bucket.Close, nil
	}
	if cfg.Clustered() && !cfg.Embedded() {
		return nil, func() {}, nil
	}
	dir, err := blob.OpenDir(filepath.Join(cfg.Database.DataDir, blobsDir))
	if err != nil {
		return nil, nil, fmt.Errorf("DATA_DIR: %w", err)
	}
	return dir, func() {}, nil
}

func openBucket(ctx context.Context, a *config.Attachments) (bucket *blob.S3, err error) {
	cfg := blob.S3Config{
		Bucket: a.S3Bucket, Endpoint: a.S3Endpoint, PublicEndpoint: a.S3PublicEndpoint, Region: a.S3Region,
		AccessKeyID: a.S3AccessKeyID, SecretAccessKey: a.S3SecretAccessKey.Reveal(), SessionToken: a.S3SessionToken.Reveal(),
	}
	if a.S3AWSCredentials {
		if cfg.Credentials, err = awschain.Load(ctx, a.S3Region); err != nil {
			return nil, fmt.Errorf("S3_AWS_CREDENTIALS: %w", err)
		}
	}
	if bucket, err = blob.OpenS3(cfg); err != nil {
		return nil, fmt.Errorf("S3_ENDPOINT: %w", err)
	}
	return bucket, nil
}

// GuardFiles is [OpenFiles] for a store that is changed only while it belongs to db, which must be prepared.
func GuardFiles(ctx context.Context, cfg *config.Config, db files.Database, log *slog.Logger) (guard *files.Guard, release func(), err error) {
	store, release, err := OpenFiles(ctx, cfg)
	if store == nil {
		return nil, release, err
	}
	return files.New(guardConfig(cfg, store, db, log)), release, nil
}

func guardConfig(cfg *config.Config, store blob.Store, db files.Database, log *slog.Logger) files.Config {
	c := files.Config{Store: store, Database: db, Service: cfg.Auth.ServiceDID, Logger: log.With("component", "app")}
	if dir := cfg.Database.DataDir; cfg.Embedded() {
		c.Embedded = &files.Inodes{Directory: inodeOf(filepath.Join(dir, blobsDir)), Database: inodeOf(filepath.Join(dir, EmbeddedFile))}
	}
	return c
}

// inodeOf returns 0 for a file that does not exist.
func inodeOf(path string) uint64 {
	var info unix.Stat_t
	if unix.Stat(path, &info) != nil {
		return 0
	}
	return info.Ino
}

// TakeFiles migrates the database configured in cfg, and makes it the owner of the configured files.
func TakeFiles(ctx context.Context, cfg *config.Config, log *slog.Logger) (err error) {
	db, err := OpenStore(ctx, cfg, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := db.Prepare(ctx); err != nil {
		return err
	}
	guard, release, err := GuardFiles(ctx, cfg, db, log)
	if err != nil || guard == nil {
		return err
	}
	defer release()
	_, err = guard.Take(ctx, true)
	return err
}
