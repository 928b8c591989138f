package router

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/bluesky-social/indigo/atproto/syntax"

	"catbird/router/auth"
)

const (
	handleTimeout = 10 * time.Second
	// A lookup waits for a host that the caller has chosen, and that host can be slow. One client address may therefore
	// use only a small part of the concurrent lookups.
	maxHandleLookups           = 512
	maxHandleLookupsPerAddress = 32
)

// handleResolver serves com.atproto.identity.resolveHandle.
type handleResolver struct {
	rt     *Router
	lookUp func(context.Context, syntax.Handle) (syntax.DID, error)

	mu       sync.Mutex
	running  int
	byOrigin map[origin]int // running lookups; a key without a client counts all lookups through its gateway
}

// HandleResolver returns a handler of com.atproto.identity.resolveHandle for the chat app, because browsers cannot
// query DNS. Users need it to sign in, so it takes no token, and counts toward the rate limit of the address.
func (rt *Router) HandleResolver(lookUp func(context.Context, syntax.Handle) (syntax.DID, error)) http.Handler {
	return &handleResolver{rt: rt, lookUp: lookUp, byOrigin: map[origin]int{}}
}

func (h *handleResolver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status, body := h.resolve(r)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

func (h *handleResolver) resolve(r *http.Request) (status int, body map[string]string) {
	handle, err := syntax.ParseHandle(r.URL.Query().Get("handle"))
	if err != nil {
		return http.StatusBadRequest, map[string]string{"error": "InvalidRequest", "message": "handle must be a handle such as alice.example.org"}
	}
	from := h.rt.config.originOf(r)
	if !h.rt.addressLimiter.take(from).OK || !h.begin(from) {
		return http.StatusTooManyRequests, map[string]string{"error": "RateLimitExceeded", "message": "too many lookups; try again"}
	}
	defer h.end(from)
	ctx, cancel := context.WithTimeout(r.Context(), handleTimeout)
	defer cancel()
	did, err := h.lookUp(ctx, handle.Normalize())
	// The error is not passed on: it may describe the node's own network.
	var network net.Error
	switch {
	case err == nil:
		return http.StatusOK, map[string]string{"did": did.String()}
	case errors.As(err, &network) && network.Timeout():
		return http.StatusGatewayTimeout, map[string]string{"error": "UpstreamTimeout", "message": "the handle's domain does not respond"}
	case errors.Is(err, auth.ErrHandleHostBusy):
		return http.StatusBadGateway, map[string]string{"error": "UpstreamFailure", "message": "the handle's domain is busy or failing; try again"}
	}
	// The OAuth libraries of the AT Protocol compare this name and this message.
	return http.StatusBadRequest, map[string]string{"error": "InvalidRequest", "message": "Unable to resolve handle"}
}

func (h *handleResolver) begin(from origin) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	overShare := h.byOrigin[from] >= maxHandleLookupsPerAddress ||
		h.byOrigin[origin{gateway: from.gateway}] >= clientsPerGateway*maxHandleLookupsPerAddress
	if h.running >= maxHandleLookups || overShare && h.rt.addressLimiter != nil {
		return false
	}
	h.count(from, 1)
	return true
}

func (h *handleResolver) end(from origin) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.count(from, -1)
}

func (h *handleResolver) count(from origin, change int) {
	h.running += change
	keys := []origin{from}
	if from.gateway.IsValid() {
		keys = append(keys, origin{gateway: from.gateway})
	}
	for _, key := range keys {
		if h.byOrigin[key] += change; h.byOrigin[key] == 0 {
			delete(h.byOrigin, key)
		}
	}
}
