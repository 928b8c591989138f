package redis

import (
	"context"
	"crypto/tls"
	"net"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// handshakes tells a server that is down from one that accepts connections but speaks another
// protocol. The errors of go-redis do not: both can be timeouts.
type handshakes struct {
	pending   atomic.Bool // the latest connection was accepted, and its handshake has not completed
	responded atomic.Bool // a call has had a response, so the URL is right
}

// neverComplete reports whether the server accepts connections, and has never served one.
func (h *handshakes) neverComplete() bool { return h.pending.Load() && !h.responded.Load() }

// watch makes the connections of o report to h. It keeps the dialer of o, if there is one.
func (h *handshakes) watch(o *redis.UniversalOptions) {
	dial := o.Dialer
	if dial == nil {
		dial = redis.NewDialer(&redis.Options{DialTimeout: o.DialTimeout})
	}
	o.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, o.DialTimeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		h.pending.Store(err == nil)
		if err != nil || o.TLSConfig == nil {
			return conn, err
		}
		return startTLS(ctx, conn, address, o.TLSConfig)
	}
	o.OnConnect = func(context.Context, *redis.Conn) error {
		h.pending.Store(false)
		return nil
	}
}

// startTLS secures a connection to address, or closes it.
func startTLS(ctx context.Context, conn net.Conn, address string, cfg *tls.Config) (net.Conn, error) {
	if host, _, err := net.SplitHostPort(address); err == nil && cfg.ServerName == "" {
		cfg = cfg.Clone()
		cfg.ServerName = host
	}
	secure := tls.Client(conn, cfg)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close() // a timeout has closed it already
		return nil, err
	}
	return secure, nil
}
