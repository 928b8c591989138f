//go:build !linux

package disk

import (
	"errors"
	"os"
	"syscall"
)

func blockSize(st *syscall.Statfs_t) uint64 { return uint64(st.Bsize) }

func allocate(*os.File, int64) error { return errors.ErrUnsupported }
