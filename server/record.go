package server

import (
	"context"
	"fmt"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/postgres"
	"catbird/persistence/sqlite"
	"catbird/server/decisions"
	"catbird/server/files"
)

// A node waits this long for the record of bans and erasures: before it serves, and before it confirms a decision.
// Messages work without the bucket, so it then goes on, and keeps trying.
const (
	recordLoadTimeout = 5 * time.Second
	recordSaveTimeout = 2 * time.Second
)

// buildRecord keeps the record in DATA_DIR if that is writable, and in the bucket if there is one.
func (s *Server) buildRecord(sharedStore bool) error {
	var places []decisions.Place
	if _, err := blob.OpenDir(s.cfg.Database.DataDir + "/" + decisions.DirName); err == nil && !sharedStore {
		var address string
		if !s.cfg.Embedded() {
			if address, err = postgres.Address(s.cfg.Database.URL.Reveal()); err != nil {
				return fmt.Errorf("DATABASE_URL: %w", err)
			}
		}
		path := decisions.FileOf(s.cfg.Database.DataDir, address)
		places = append(places, s.withReserve(decisions.InFile(path)), decisions.Beside(path))
	}
	if s.cfg.Attachments.S3Bucket != "" {
		places = append(places, decisions.InBucket(s.files, func() bool {
			state := s.files.Status().State
			return state == files.Owned || state == files.Resuming
		}))
	}
	if s.recorded = len(places) > 0; !s.recorded && !sharedStore {
		s.log.Warn("no place for the record of bans and erasures, so a restore undoes them: set S3_BUCKET, or DATA_DIR to a writable directory")
	}
	s.record = decisions.New(decisions.Config{Store: s.store, Places: places, Changed: s.eraser.Wake, Logger: s.log})
	return nil
}

// withReserve lets a place on the disk of the embedded database be written when that disk is full.
func (s *Server) withReserve(p decisions.Place) decisions.Place {
	if db, ok := s.store.(*sqlite.Store); ok {
		write := p.Write
		p.Write = func(ctx context.Context, record []byte) error {
			return db.UseReserve(ctx, func() error { return write(ctx, record) })
		}
	}
	return p
}

// erasureRequested starts an erasure that the database has stored, and records it.
func (s *Server) erasureRequested() {
	s.eraser.Wake()
	s.record.Sync(context.Background(), recordSaveTimeout)
}

// recordedBans records each change before it returns.
type recordedBans struct {
	persistence.Bans
	record *decisions.Keeper
}

// Ban implements [persistence.Bans].
func (b recordedBans) Ban(ctx context.Context, account, reason string) error {
	defer b.record.Sync(ctx, recordSaveTimeout)
	return b.Bans.Ban(ctx, account, reason)
}

// Unban implements [persistence.Bans].
func (b recordedBans) Unban(ctx context.Context, account string) error {
	defer b.record.Sync(ctx, recordSaveTimeout)
	return b.Bans.Unban(ctx, account)
}
