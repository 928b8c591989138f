package server

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
)

// storageLimit is one of the limits on what a node stores.
type storageLimit struct {
	name    string // the value of the metrics' label "limit"
	problem string // for the health check and the log
}

var (
	limitDatabase = storageLimit{"database", "the disk of DATA_DIR is full, so new messages are refused: free or add space"}
	limitDisk     = storageLimit{"disk", "the disk for files is almost full, so uploads are refused: free or add space, or lower UPLOAD_RESERVE_BYTES"}
	limitTotal    = storageLimit{"total", "the files have reached UPLOAD_TOTAL_BYTES, so uploads are refused: delete files, or raise it"}

	errNoRoomForFile = conversation.NewStorageFullError("it has no room for this file")
)

// diskStore is a store on this node's disk.
type diskStore interface {
	Room(ctx context.Context) (int64, error)
}

// storageMonitor reports the limits of storage in the health check, the log and the metrics. The stores enforce them.
type storageMonitor struct {
	uploads        persistence.Uploads
	database       diskStore // nil with PostgreSQL
	dir            *blob.Dir // nil unless files are in DATA_DIR
	maxFile, total int64
	log            *slog.Logger
	room, full     *prometheus.GaugeVec

	stored atomic.Int64 // the bytes of all uploads at the last update

	mu      sync.Mutex
	reached map[storageLimit]bool
}

func (s *Server) buildStorageMonitor() error {
	m := &storageMonitor{
		uploads: s.store, dir: s.blobDir, maxFile: s.cfg.Attachments.MaxUploadBytes, total: s.cfg.Attachments.TotalBytes, log: s.log,
		reached: map[storageLimit]bool{},
		room: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "storage_room_bytes", Help: "Bytes that are left before a limit of storage is reached; +Inf if the limit does not apply.",
		}, []string{"limit"}),
		full: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "storage_full", Help: "1 while a limit of storage refuses messages or uploads.",
		}, []string{"limit"}),
	}
	m.database, _ = s.db.(diskStore)
	for _, limit := range []storageLimit{limitDatabase, limitDisk, limitTotal} {
		m.room.WithLabelValues(limit.name).Set(math.Inf(1))
		m.full.WithLabelValues(limit.name)
	}
	stored := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "storage_upload_bytes", Help: "Total size of the files of all accounts.",
	}, func() float64 { return float64(m.stored.Load()) })
	for _, c := range []prometheus.Collector{m.room, m.full, stored} {
		if err := s.registry.Register(c); err != nil {
			return fmt.Errorf("registering the metrics of storage: %w", err)
		}
	}
	s.storage = m
	return nil
}

// measure updates the size of all uploads, and checks the limits.
func (m *storageMonitor) measure(ctx context.Context) error {
	stored, err := m.uploads.UploadBytes(ctx)
	if err == nil {
		m.stored.Store(stored)
	}
	m.check(ctx)
	return err
}

// check measures the disk, and returns the problems of all limits.
func (m *storageMonitor) check(ctx context.Context) (problems []string) {
	if m.database != nil {
		limited, cancel := context.WithTimeout(ctx, probeTimeout/4)
		defer cancel()
		if room, err := m.database.Room(limited); err == nil { // the probe of the database reports an error
			problems = m.report(limitDatabase, room, 1)
		}
	}
	// A limit counts as reached once it refuses the largest file, unless it is too small for a few of these.
	if m.dir != nil {
		room, size := m.dir.Room()
		problems = append(problems, m.report(limitDisk, room, min(m.maxFile, size/4+1))...)
	}
	if m.total > 0 {
		problems = append(problems, m.report(limitTotal, max(m.total-m.stored.Load(), 0), min(m.maxFile, m.total/4+1))...)
	}
	return problems
}

// report updates the metrics of a limit and logs its changes. It returns the problem if there is less room than needed.
func (m *storageMonitor) report(limit storageLimit, room, needed int64) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.room.WithLabelValues(limit.name).Set(float64(room))
	was := m.reached[limit]
	m.reached[limit] = room < needed
	if room >= needed {
		m.full.WithLabelValues(limit.name).Set(0)
		if was {
			m.log.Info("storage has room again", "limit", limit.name, "room_bytes", room)
		}
		return nil
	}
	m.full.WithLabelValues(limit.name).Set(1)
	if !was {
		m.log.Warn("storage is full", "limit", limit.name, "problem", limit.problem, "room_bytes", room)
	}
	return []string{limit.problem}
}

// checkUpload returns QuotaExceeded if the disk has no room for a file.
func (m *storageMonitor) checkUpload(size int64) error {
	if m.dir != nil {
		if room, _ := m.dir.Room(); size > room {
			return errNoRoomForFile
		}
	}
	return nil
}
