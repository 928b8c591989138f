package server

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/rs/cors"

	"catbird/persistence/blob"
	"catbird/server/files"
)

// openBlobs opens the store of attachments. A cluster without a bucket has none.
func (s *Server) openBlobs(ctx context.Context, log *slog.Logger, interval time.Duration) error {
	store, closeStore, err := OpenFiles(ctx, &s.cfg)
	if err != nil && !s.cfg.Embedded() && s.cfg.Attachments.S3Bucket == "" { // a node with PostgreSQL may run on a read-only file system
		s.log.Warn("uploads are refused: set S3_BUCKET, or DATA_DIR to a writable directory", "error", err)
		return nil
	}
	if err != nil || store == nil {
		return err
	}
	s.hooks.Add("files", 0, func(context.Context) error {
		closeStore()
		return nil
	})
	if dir, ok := store.(*blob.Dir); ok {
		dir.Logger, dir.Reserve, s.blobDir = log.With("component", "app"), s.cfg.Attachments.ReserveBytes, dir
		s.transfers = newTransfers(dir, max(1, s.cfg.Limits.MaxConnections/4), s.cfg.Server.CORSOrigins)
	}
	guard := guardConfig(&s.cfg, store, s.db, log)
	guard.Interval, guard.Excluded, guard.OnOwned = interval, s.excluded, s.wake.expiredFiles.Fire
	s.files = files.New(guard)
	s.blobs = s.files
	return nil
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
