//go:build unix

package postgres

import (
	"errors"
	"net"
	"syscall"
)

// connAlive reports whether the idle connection c is still usable, without blocking. The server
// sends data on an idle connection only when it closes it, so any pending data means that c is
// dead.
func connAlive(c net.Conn) bool {
	if t, ok := c.(interface{ NetConn() net.Conn }); ok { // TLS
		c = t.NetConn()
	}
	sc, ok := c.(syscall.Conn)
	if !ok {
		return true
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return false
	}
	var peeked error
	var one [1]byte
	// Use Control, because raw.Read would wait for a read that pgx may have left pending.
	err = raw.Control(func(fd uintptr) {
		_, _, peeked = syscall.Recvfrom(int(fd), one[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	})
	return err == nil && (errors.Is(peeked, syscall.EAGAIN) || errors.Is(peeked, syscall.EWOULDBLOCK))
}
