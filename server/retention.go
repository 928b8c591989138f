package server

import (
	"context"
	"fmt"

	"catbird/internal/disk"
	"catbird/persistence"
	"catbird/persistence/sqlite"
	"catbird/server/eviction"
)

// logRetention says how to keep less than the default, because a year takes much space.
func (s *Server) logRetention() {
	if s.cfg.Policy.MessageRetention == nil {
		s.log.Info("new messages and files are kept for a year: to keep them for 30 days, set MESSAGE_RETENTION=30d")
	}
}

// buildEvictor creates the evictor of the embedded database. It does so even if MESSAGE_RETENTION is set, because
// messages that were stored before that setting stay evictable.
func (s *Server) buildEvictor() error {
	evicted := eviction.NewMetric()
	if err := s.registry.Register(evicted); err != nil {
		return fmt.Errorf("registering the metric of evictions: %w", err)
	}
	db, embedded := s.db.(*sqlite.Store)
	if !embedded {
		return nil
	}
	s.evictor = eviction.New(eviction.Config{
		Store: db, DatabaseDisk: disk.Measure(s.cfg.Database.DataDir).Size, Dir: s.blobDir, DeleteFiles: s.deleteExpiredFiles,
		MaxFile: s.cfg.Attachments.MaxUploadBytes, Total: s.cfg.Attachments.TotalBytes, MessageQuota: s.cfg.Moderation.MaxBytes,
		Backups: s.cfg.Backups.Days > 0, Logger: s.cleaner.log, Evicted: evicted,
	})
	return nil
}

// deleteExpiredFiles deletes the files of all expired uploads. While the store for files does not belong to this
// database, it deletes nothing and returns false.
func (s *Server) deleteExpiredFiles(ctx context.Context) (ok bool, err error) {
	if !s.ownsFiles() {
		return false, nil
	}
	for more := true; more && err == nil; {
		more, err = s.fileCleaner.deleteExpired(ctx, s.files.Hold)
	}
	return err == nil, err
}

// checkUpload returns QuotaExceeded if the disk has no room for a file, even after evicting old files.
func (s *Server) checkUpload(ctx context.Context, u persistence.NewUpload) error {
	if s.evictor != nil {
		if err := s.evictor.MakeRoomFor(ctx, u); err != nil && ctx.Err() == nil {
			s.cleaner.log.Warn("cannot evict files for an upload", "error", err)
		}
	}
	return s.storage.checkUpload(u.Size)
}
