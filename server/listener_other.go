//go:build !linux

package server

import (
	"context"
	"net"
)

// drainBacklog does nothing on this system: closing the port resets connections that were not accepted.
func drainBacklog(context.Context, net.Listener) {}

// limitUnsent does nothing on this system.
func limitUnsent(net.Conn) {}
