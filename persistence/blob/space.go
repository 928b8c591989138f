package blob

import (
	"cmp"
	"errors"
	"io"

	"catbird/internal/disk"
)

const (
	// Without Dir.Reserve, uploads leave 1/reserveShare of the disk free, and at most maxDefaultReserve bytes.
	reserveShare      = 5
	maxDefaultReserve = 1 << 30
	// reservedFiles is the number of inodes that uploads leave free, because small files use them up first.
	reservedFiles = 256
)

var errNoRoom = errors.New("the server's storage is full")

// Space measures the disk, and returns the bytes that uploads leave free on it.
func (d *Dir) Space() (space disk.Space, reserve int64) {
	space = disk.Measure(d.path)
	return space, cmp.Or(d.Reserve, min(space.Size/reserveShare, maxDefaultReserve))
}

// Room returns how many more bytes clients may upload, and the size of the disk.
func (d *Dir) Room() (room, size int64) {
	space, reserve := d.Space()
	if space.FreeFiles <= reservedFiles {
		return 0, space.Size
	}
	return max(space.Free-reserve, 0), space.Size
}

// fittingBody is the body of an upload. Reading it fails as soon as the remaining bytes no longer fit on the disk. The
// disk's reserve therefore stays free, no matter how many upload URLs were signed or what else writes to the disk.
type fittingBody struct {
	body io.Reader
	dir  *Dir
	rest int64
}

// Read implements [io.Reader].
func (b *fittingBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if room, _ := b.dir.Room(); b.rest > room {
		return 0, errNoRoom
	}
	b.rest -= int64(n)
	return n, err
}

// writeIfRoom is like write, but returns errNoRoom if the object does not fit.
func (d *Dir) writeIfRoom(o Object, body io.Reader) error {
	err := d.write(o, &fittingBody{body: body, dir: d, rest: o.Size})
	if errors.Is(err, errNoRoom) || disk.IsFull(err) {
		_, _ = io.CopyN(io.Discard, body, o.Size) // browsers report a network error unless the server reads the body
		return errNoRoom
	}
	return err
}
