package sqlite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	driver "modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"catbird/conversation"
	"catbird/internal/disk"
)

const (
	reserveName = "catbird.reserve"
	// The reserve has baseReserve bytes, or 1/reserveShare of a small disk. It also grows with the write-ahead log,
	// because a checkpoint may need as much space again.
	baseReserve  = 32 << 20
	reserveShare = 16
	// minFree is the space that neither the reserve nor new data may take.
	minFree = 1 << 20
	// firstRelease is small, because whatever has filled the disk may also take what a write leaves over.
	firstRelease = 128 << 10
	// New data needs space in the log, in the reserve and in the database file.
	copiesOfData = 3
	// Above plentyOfRoom, the free pages of the database make no difference to any transaction.
	plentyOfRoom = 256 << 20
)

var errDiskFull = conversation.NewStorageFullError("its operator must free disk space")

// reserve is the path of a file that holds disk space for the writes that must work on a full disk. Only the holder
// of the writing connection changes the file.
type reserve string

// budget is a measurement of the disk, in bytes.
type budget struct{ free, held, target int64 }

func (r reserve) measure() budget {
	dir := filepath.Dir(string(r))
	space, log := disk.Measure(dir), disk.Occupied(filepath.Join(dir, fileName+"-wal"))
	target := min(baseReserve, space.Size/reserveShare) + log
	return budget{free: space.Free, held: disk.Occupied(string(r)), target: (target/minFree + 1) * minFree}
}

// room returns the space that is left once the reserve is complete. It can be negative.
func (b budget) room() int64 { return b.free + b.held - b.target - minFree }

// refill brings the file as close to its target as leaves keepFree bytes on the disk. After a failure, the missing
// part still counts against the room, and the next call tries again.
func (r reserve) refill(b budget, keepFree int64) {
	if size := min(b.target, b.held+b.free-keepFree); size > b.held {
		_ = disk.Occupy(string(r), size)
	} else if b.held > b.target {
		_ = os.Truncate(string(r), b.target)
	}
}

// use repeats write for as long as it fails on a full disk and the file can give up more space.
func (r reserve) use(write func() error) error {
	for release := int64(firstRelease); ; release *= 2 {
		err := write()
		if !IsFull(err) {
			return err
		}
		held := disk.Occupied(string(r))
		if held == 0 || os.Truncate(string(r), max(held-release, 0)) != nil {
			return fmt.Errorf("the disk is full, and %s has no space left: free some space: %w", r, err)
		}
	}
}

// IsFull reports whether a full disk has caused err.
func IsFull(err error) bool {
	if e, ok := errors.AsType[*driver.Error](err); ok {
		return e.Code() == sqlite3.SQLITE_FULL || e.Code() == sqlite3.SQLITE_IOERR_SHMSIZE
	}
	return disk.IsFull(err)
}

// UseReserve calls write, which stores a little data on the database's disk. While that fails because the disk is
// full, UseReserve releases reserved space and calls it again. The store's other writes wait, so write must not
// call them.
func (s *Store) UseReserve(ctx context.Context, write func() error) error {
	c, err := s.writers.acquire(ctx, true)
	if err != nil {
		return wrapError("use the reserve", err)
	}
	defer s.writers.release(c)
	return s.reserve.use(write)
}

// restartLog moves the write-ahead log into the database, so that the next transaction overwrites the log instead of
// extending it. It gives up if a reader, such as a backup, keeps using the log.
func (s *Store) restartLog(c *conn) {
	_, _ = c.exec("PRAGMA busy_timeout(250)") // after any error here, the transaction uses the reserve
	_ = s.reserve.use(func() error {
		return c.row("PRAGMA wal_checkpoint(RESTART)").scan(new(int), new(int), new(int))
	})
	_, _ = c.exec("PRAGMA " + busyTimeout)
}

// Room returns how many more bytes the database may use. At 0, it refuses new messages, conversations, key packages,
// uploads and reports.
func (s *Store) Room(ctx context.Context) (room int64, err error) {
	err = s.query(ctx, "measure the free space", func(c *conn) (err error) {
		room, err = addFreePages(c, s.reserve.measure().room())
		return err
	})
	return room, err
}

// addFreePages adds the space that deletions have freed inside the database file, which never shrinks.
func addFreePages(c *conn, room int64) (int64, error) {
	var free int64
	err := c.row(`SELECT freelist_count * page_size FROM pragma_freelist_count, pragma_page_size`).scan(&free)
	return max(room+free, 0), err
}

// takeRoom returns QuotaExceeded unless the transaction may add size bytes of users' data.
func (c *conn) takeRoom(size int) (err error) {
	need := copiesOfData * int64(size)
	if c.room < plentyOfRoom && !c.roomHasFreePages {
		if c.room, err = addFreePages(c, c.room); err != nil {
			return err
		}
		c.roomHasFreePages = true
	}
	if c.room <= 0 || need > c.room+minFree {
		return errDiskFull
	}
	c.room -= need
	return nil
}
