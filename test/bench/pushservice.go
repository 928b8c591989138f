package main

import (
	"crypto/tls"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"time"

	"catbird/internal/ctxwait"
	"catbird/internal/workload"
)

const (
	// pushDistance is the round trip to the push service.
	pushDistance = 100 * time.Millisecond
	// pushSpread is how much the delay of a push on its way to the phone varies.
	pushSpread = time.Second
	maxPush    = 4096
)

// pushService is a Web Push service with HTTP/2. The endpoint of a phone is /COHORT/DID.
type pushService struct {
	*httptest.Server
	cohorts  sync.Map     // maps the name of each cohort to its *workload.Engine
	muted    atomic.Bool  // pushes reach no phone
	stalled  sync.RWMutex // while it is locked, no request gets a response
	accepted atomic.Int64
	fail     func(error)
}

// startPushService starts a push service. It calls fail if a phone cannot read a push. The caller must call Close.
func startPushService(certificate tls.Certificate, fail func(error)) *pushService {
	s, mux := &pushService{fail: fail}, http.NewServeMux()
	mux.HandleFunc("POST /{cohort}/{did}", s.accept)
	s.Server = httptest.NewUnstartedServer(mux)
	s.EnableHTTP2, s.TLS = true, &tls.Config{Certificates: []tls.Certificate{certificate}}
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // a node closes the connections that it does not need
	s.StartTLS()
	return s
}

func (s *pushService) accept(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxPush))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.stalled.RLock()
	defer s.stalled.RUnlock()
	ctxwait.Sleep(r.Context(), pushDistance)
	s.accepted.Add(1)
	w.WriteHeader(http.StatusCreated)
	if phones, ok := s.cohorts.Load(r.PathValue("cohort")); ok {
		did := r.PathValue("did")
		time.AfterFunc(rand.N(pushSpread), func() { s.deliver(phones.(*workload.Engine), did, body) })
	}
}

func (s *pushService) deliver(phones *workload.Engine, did string, body []byte) {
	if s.muted.Load() {
		return
	}
	if err := phones.Push(did, body); err != nil {
		s.fail(err)
	}
}
