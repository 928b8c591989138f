package site

import (
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const proxyWarningInterval = 10 * time.Minute

// ProxyWatch logs a proxy that does not pass WebSockets on. The zero value is ready for concurrent use.
type ProxyWatch struct {
	warned atomic.Pointer[time.Time]
}

// Observe logs r if it is the handshake of a WebSocket that has lost its hop-by-hop headers, at most once in ten
// minutes. A request over TLS has passed no proxy of the operator.
func (p *ProxyWatch) Observe(r *http.Request, log *slog.Logger) {
	if r.TLS != nil || r.Header.Get("Sec-Websocket-Key") == "" {
		return
	}
	if r.Header.Get("Upgrade") != "" && strings.Contains(strings.ToLower(strings.Join(r.Header["Connection"], ",")), "upgrade") {
		return
	}
	now := time.Now()
	if last := p.warned.Load(); (last == nil || now.Sub(*last) >= proxyWarningInterval) && p.warned.CompareAndSwap(last, &now) {
		log.Warn("a proxy does not pass WebSockets on, so its clients stay offline: make it forward the headers Upgrade and Connection, as in deploy/proxy",
			"proxy", r.RemoteAddr)
	}
}
