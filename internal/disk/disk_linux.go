package disk

import (
	"os"
	"syscall"
)

func blockSize(st *syscall.Statfs_t) uint64 { return uint64(st.Frsize) }

func allocate(f *os.File, size int64) error { return syscall.Fallocate(int(f.Fd()), 0, 0, size) }
