package server

import (
	"context"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	drainBacklogTimeout = time.Second
	backlogPoll         = time.Millisecond
	maxUnsent           = 64 << 10
)

// limitUnsent makes a write wait while the kernel holds maxUnsent bytes that it cannot send yet. By default, it holds up
// to 4 MiB for each client that stops reading. Unlike a smaller send buffer, this limit does not slow a fast connection.
func limitUnsent(c net.Conn) {
	if sc, ok := c.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) })
		}
	}
}

// drainBacklog stops listening on ln as soon as its accept queue is empty, and gives up after
// drainBacklogTimeout. The caller closes ln afterwards. Closing a port resets the connections in
// the queue, and clients may already have sent requests on them. In contrast, clients safely retry
// connections that the kernel has not accepted, and reach another node.
func drainBacklog(ctx context.Context, ln net.Listener) {
	sc, ok := ln.(syscall.Conn)
	if !ok {
		return
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return
	}
	// Shrink the backlog, so that the kernel queues one connection at a time. Other clients retry
	// after a second, by which time the port is closed.
	if err := raw.Control(func(fd uintptr) { _ = unix.Listen(int(fd), 0) }); err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, drainBacklogTimeout)
	defer cancel()
	t := time.NewTicker(backlogPoll)
	defer t.Stop()
	for !closeIfEmpty(raw) {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// closeIfEmpty stops listening if the accept queue is empty, and reports whether it did. A
// connection can still arrive in the brief window between the check and the shutdown.
func closeIfEmpty(raw syscall.RawConn) (done bool) {
	err := raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		if n, err := unix.Poll(fds, 0); n > 0 || err != nil {
			return
		}
		done = unix.Shutdown(int(fd), unix.SHUT_RD) == nil
	})
	return done || err != nil
}
