package server

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"time"

	"github.com/rs/cors"

	"catbird/persistence/blob"
)

// blobsDir is the directory of attachments in DATA_DIR.
const blobsDir = "blobs"

// openBlobs opens the store of attachments. A cluster without a bucket has none.
func (s *Server) openBlobs(log *slog.Logger) error {
	if s.cfg.Attachments.S3Bucket != "" {
		return s.openBucket()
	}
	if s.cfg.Clustered() && !s.cfg.Embedded() {
		return nil
	}
	dir, err := blob.OpenDir(filepath.Join(s.cfg.Database.DataDir, blobsDir))
	switch {
	case err != nil && s.cfg.Embedded():
		return fmt.Errorf("DATA_DIR: %w", err)
	case err != nil: // a node with PostgreSQL may run on a read-only file system
		s.log.Warn("uploads are refused: set S3_BUCKET, or DATA_DIR to a writable directory", "error", err)
		return nil
	}
	dir.Logger = log.With("component", "app")
	s.blobs, s.transfers = dir, newTransfers(dir, max(1, s.cfg.Limits.MaxConnections/4), s.cfg.Server.CORSOrigins)
	return nil
}

func (s *Server) openBucket() error {
	a := s.cfg.Attachments
	bucket, err := blob.OpenS3(blob.S3Config{
		Bucket: a.S3Bucket, Endpoint: a.S3Endpoint, PublicEndpoint: a.S3PublicEndpoint, Region: a.S3Region,
		AccessKeyID: a.S3AccessKeyID, SecretAccessKey: a.S3SecretAccessKey.Reveal(),
	})
	if err != nil {
		return fmt.Errorf("S3_ENDPOINT: %w", err)
	}
	s.blobs = bucket
	s.hooks.Add("bucket", 0, func(context.Context) error {
		bucket.Close()
		return nil
	})
	return nil
}

// checkBucket logs wrong S3 settings, which otherwise only clients would notice. Messages work without the bucket.
func (s *Server) checkBucket(ctx context.Context) {
	if s.cfg.Attachments.S3Bucket == "" {
		return
	}
	for _, err := range s.blobs.List(ctx, "check") {
		if err != nil && ctx.Err() == nil {
			s.log.Warn("bucket not usable: check S3_BUCKET, S3_ENDPOINT, S3_REGION and the access key", "error", err)
		}
	}
}

// transfers serves the uploads and downloads of a directory. Their number is limited, so that slow ones leave
// connections for the API.
type transfers struct {
	http.Handler
	// abort ends all transfers, which could outlast the time for a shutdown. Clients repeat them.
	abort context.CancelFunc
}

func newTransfers(dir http.Handler, limit int, origins []string) *transfers {
	running, abort := context.WithCancel(context.Background())
	slots := make(chan struct{}, limit)
	var h http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			w.Header().Set("Retry-After", "1")
			blob.Refuse(w, http.StatusServiceUnavailable, "too many files are being transferred")
			return
		}
		// A transfer notices a closed connection by itself, so it needs no context from the request.
		dir.ServeHTTP(w, r.WithContext(running))
	})
	if len(origins) > 0 {
		h = cors.New(cors.Options{
			AllowedOrigins: origins, AllowedMethods: []string{http.MethodGet, http.MethodPut},
			AllowedHeaders: []string{"Content-Type", "Range"}, ExposedHeaders: []string{"Retry-After"}, MaxAge: int(time.Hour / time.Second),
		}).Handler(h)
	}
	return &transfers{Handler: h, abort: abort}
}
