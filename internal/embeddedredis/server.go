// Package embeddedredis runs a Redis server in this process, for development clusters.
package embeddedredis

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"sync"
	"time"

	"github.com/alicebob/miniredis/v2"
)

// redisTick is how often keys are checked for expiry, which miniredis does not do itself. Each check
// reads all keys.
const redisTick = 100 * time.Millisecond

// Server is a Redis server in this process. It listens on a free port of the loopback
// interface and requires a password.
type Server struct {
	// URL includes the password.
	URL string

	server *miniredis.Miniredis
	stop   context.CancelFunc
	wg     sync.WaitGroup
}

// Start starts a server. The caller must close it.
func Start() (*Server, error) {
	password := rand.Text()
	r := &Server{server: miniredis.NewMiniRedis()}
	r.server.RequireAuth(password)
	if err := r.server.StartAddr("127.0.0.1:0"); err != nil {
		return nil, fmt.Errorf("start the embedded Redis: %w", err)
	}
	r.URL = (&url.URL{Scheme: "redis", User: url.UserPassword("", password), Host: r.server.Addr()}).String()
	ctx, cancel := context.WithCancel(context.Background())
	r.stop = cancel
	r.wg.Go(func() { r.expireKeys(ctx) })
	return r, nil
}

// expireKeys advances the clock of miniredis, so that keys expire. It runs until ctx is canceled.
func (r *Server) expireKeys(ctx context.Context) {
	t := time.NewTicker(redisTick)
	defer t.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		now := time.Now()
		r.server.FastForward(now.Sub(last))
		last = now
	}
}

// Close stops the server.
func (r *Server) Close() {
	r.stop()
	r.wg.Wait()
	r.server.Close()
}
