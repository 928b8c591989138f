package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/rs/cors"

	"catbird/conversation"
	"catbird/persistence/blob"
	"catbird/persistence/redis"
	"catbird/router"
	"catbird/router/auth"
	"catbird/server/config"
)

// buildAPI builds the client API and the verifier of its tokens.
func (s *Server) buildAPI(log *slog.Logger, o Options) error {
	var resolver auth.Resolver
	var sessionCreated func(context.Context, string)
	var status router.AccountStatus // nil with DEV_TOKENS, whose DIDs need not exist
	if !s.cfg.Auth.DevTokens {
		r := auth.NewResolver(auth.ResolverConfig{
			PLCURL: s.cfg.Auth.PLCURL, HandleResolverURL: s.cfg.Site.HandleResolver, Transport: o.DIDTransport, Store: s.store, Logger: log, Registerer: s.registry,
		})
		checker := auth.NewStatusChecker(auth.StatusConfig{
			Resolver: r,
			PLCURL:   s.cfg.Auth.PLCURL, Transport: o.DIDTransport, AllowPrivatePDS: bool(s.cfg.Auth.AllowPrivatePDS), Logger: log, Registerer: s.registry,
		})
		s.hooks.Add("resolver", 0, func(context.Context) error {
			r.Close()
			checker.Close()
			return nil
		})
		resolver, status, sessionCreated = r, checker, r.StoreKey
		s.moderator.resolver = r
	}
	var usedTokens auth.UsedTokenStore // nil on a single node
	if s.redis != nil {
		usedTokens = redis.UsedTokens{
			Client: s.redis, Label: s.cfg.Cluster.Label,
			PerAccount: redis.TokensPerAccount(s.cfg.Limits.RateRPS, time.Duration(s.cfg.Auth.JTITTL)*time.Second),
		}
	}
	if s.cfg.Auth.DevTokens && s.cfg.Auth.JWTSecret == "" {
		secret := rand.Text() + rand.Text()
		s.cfg.Auth.JWTSecret = config.Secret(secret)
		log.Warn("for development only: clients can act as any user with this secret, which is valid until the node stops", "JWT_SECRET", secret)
	}
	verifier, err := auth.New(auth.Config{
		JWTSecret: []byte(s.cfg.Auth.JWTSecret), Resolver: resolver, ServiceDID: s.cfg.Auth.ServiceDID,
		EnforceLXM: bool(s.cfg.Auth.EnforceLXM), EnforceJTI: bool(s.cfg.Auth.EnforceJTI),
		JTITTL: time.Duration(s.cfg.Auth.JTITTL) * time.Second, UsedTokens: usedTokens, AccessTokens: s.store,
		SessionCreated: sessionCreated, Logger: log, Registerer: s.registry,
	})
	if err != nil {
		return fmt.Errorf("building the token verifier: %w", err)
	}
	proxies, err := s.cfg.Limits.Proxies()
	if err != nil {
		return err
	}
	api, err := router.New(router.Config{
		Dispatcher: s.cluster.Dispatcher, Store: s.store, Events: s.events, Verifier: verifier, Policy: s.cfg.ConversationPolicy(),
		RequestTimeout: s.cfg.Limits.RequestTimeout, MaxInFlight: s.cfg.Limits.MaxInFlight, CPUBacklog: o.CPUBacklog,
		RateLimit: s.cfg.Limits.RateRPS, RateBurst: s.cfg.Limits.RateBurst, TrustedProxies: proxies, BehindProxy: s.cfg.Site.ProxyPort != 0,
		Memory:           debug.SetMemoryLimit(-1),
		Draining:         func() bool { return s.State() >= Leaving },
		OwnerName:        s.cluster.Dispatcher.OwnerName,
		UsesActor:        s.cluster.Dispatcher.UsesActor,
		ObserveChange:    s.judge.Observe,
		MessageRecords:   func() bool { return !s.noMessageRecords.Load() },
		ErasureRequested: s.erasureRequested,
		WebPush:          s.push.webPush,
		Mentioned:        s.push.addMentions,
		Gate:             s.moderator.gate,
		Quotas:           s.moderator.quotas,
		Traffic:          &s.diagnosis.counter,
		Files: router.Files{
			Store: s.blobs, MaxBytes: s.cfg.Attachments.MaxUploadBytes, Quota: s.cfg.Attachments.QuotaBytes, Deleted: s.wake.expiredFiles.Fire,
			Ready: s.files.AllowUpload, BackupQuota: s.cfg.Attachments.HistoryQuotaBytes,
			Total: s.cfg.Attachments.TotalBytes, CheckRoom: s.checkUpload,
		},
		AccountStatus:  status,
		TracerProvider: s.traces.Provider(),
		Logger:         log, Registerer: s.registry,
	})
	if err != nil {
		return fmt.Errorf("building the client API: %w", err)
	}
	s.api = api
	if r := s.moderator.resolver; r != nil {
		s.site.handles = api.HandleResolver(r.LookUpHandle)
	}
	if origins := s.cfg.Server.CORSOrigins; len(origins) > 0 {
		s.api = cors.New(cors.Options{
			AllowedOrigins: origins, AllowedMethods: []string{http.MethodGet, http.MethodPost},
			AllowedHeaders: []string{"Authorization", "Content-Type", "X-Request-Id", router.HeaderOwner},
			ExposedHeaders: []string{"Date", "RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset", "Retry-After", "X-Request-Id", router.HeaderOwner},
			MaxAge:         int(time.Hour / time.Second),
		}).Handler(api)
	}
	return nil
}

// serveClient serves the client port.
func (s *Server) serveClient(w http.ResponseWriter, r *http.Request) {
	s.site.proxy.Observe(r, s.log)
	if r.URL.RawQuery == router.ProbeQuery {
		router.ServeProbe(w, r, s.largestUpload().Bytes)
		return
	}
	if s.transfers != nil && strings.HasPrefix(r.URL.Path, blob.PathPrefix) {
		s.transfers.ServeHTTP(w, r)
		return
	}
	if !strings.HasPrefix(r.URL.Path, "/xrpc/") || r.URL.Path == "/xrpc/_health" || r.URL.Path == servicePath || r.Method == http.MethodOptions { // CORS preflights need no database
		s.servePublic(w, r)
		return
	}
	if !s.databaseReady.Load() || !s.cluster.Admitted() {
		w.Header().Set("Connection", "close") // do not wait for the body
		writeJSON(w, http.StatusServiceUnavailable, map[string]string{
			"error": string(conversation.Unavailable), "message": "this server is starting, or waits for its database",
		})
		return
	}
	s.api.ServeHTTP(w, r)
}

// servePublic serves health checks, metrics and everything that needs no token.
func (s *Server) servePublic(w http.ResponseWriter, r *http.Request) {
	if s.State() >= Leaving {
		w.Header().Set("Connection", "close") // the next request goes to another node
	}
	if r.ContentLength != 0 { // net/http would wait for the body, which is never read
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second))
	}
	switch r.URL.Path {
	case "/health":
		s.serveHealth(w, r)
	case "/health/live":
		s.serveLive(w, r)
	case "/health/ready":
		s.serveReady(w, r)
	case "/xrpc/_health":
		s.serveXRPCHealth(w, r)
	case "/.well-known/did.json":
		s.serveDIDDocument(w, r)
	case servicePath:
		s.serveServiceDID(w, r)
	case "/metrics":
		s.metrics.ServeHTTP(w, r)
	default:
		s.api.ServeHTTP(w, r) // a CORS preflight, or a method that does not exist
	}
}

// servicePath is where clients find the DID of this service, whatever its method. Like
// /xrpc/_health, it passes a load balancer that forwards only /xrpc.
const servicePath = "/xrpc/_service"

func (s *Server) serveServiceDID(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	did, _, _ := strings.Cut(s.cfg.Auth.ServiceDID, "#")
	if did == "" {
		writeJSON(w, http.StatusNotFound, map[string]string{"error": "NotFound", "message": "SERVICE_DID is not set"})
		return
	}
	writeJSON(w, http.StatusOK, map[string]string{"did": did})
}

// serveDIDDocument serves the document in which clients and PDSs find the URL of this service.
// Only a did:web without a path resolves to this route.
func (s *Server) serveDIDDocument(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*") // a browser must be able to read a 404 too
	did, fragment, _ := strings.Cut(s.cfg.Auth.ServiceDID, "#")
	host, isWeb := strings.CutPrefix(did, "did:web:")
	if !isWeb || strings.Contains(host, ":") {
		http.NotFound(w, r)
		return
	}
	endpoint := cmp.Or(s.cfg.Server.PublicURL, "https://"+strings.Replace(strings.ToLower(host), "%3a", ":", 1))
	var services []map[string]string
	for _, id := range slices.Compact([]string{cmp.Or(fragment, auth.ServiceID), auth.ServiceID}) {
		services = append(services, map[string]string{"id": "#" + id, "type": "CatbirdDeliveryService", "serviceEndpoint": endpoint})
	}
	writeJSON(w, http.StatusOK, map[string]any{"@context": []string{"https://www.w3.org/ns/did/v1"}, "id": did, "service": services})
}
