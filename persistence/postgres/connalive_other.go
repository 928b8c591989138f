//go:build !unix

package postgres

import "net"

// connAlive always returns true, because it cannot inspect the socket on this platform.
func connAlive(net.Conn) bool { return true }
