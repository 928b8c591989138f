package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sync/singleflight"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

// Config configures an API. All fields are required.
type Config struct {
	Flags    FlagStore
	Rollouts Rollouts
	Actors   Actors
	Store    Store
	Cluster  Cluster
	// Verdicts finds what is wrong with the cluster.
	Verdicts Verdicts
	// Service describes what the node offers to its users. It must not block.
	Service func() Service
	// ErasureRequested is called when an account must be erased. It must not block.
	ErasureRequested func()
	Erasures         Erasures
	// Unrecorded says why a restore could undo the latest ban or erasure of an account. It may be nil.
	Unrecorded func(ctx context.Context, account string) []string
	// Moderation serves the routes for reports and bans.
	Moderation Moderation
	// Accounts serves the routes that follow one account.
	Accounts Accounts
	// Files serves the routes for the store of files.
	Files Files
	// Decisions serves the routes for the bans and erasures of other databases.
	Decisions Decisions
	// Diagnosis serves the routes for traffic, settings, jobs, the log level and profiles.
	Diagnosis Diagnosis
	// Drain makes the node leave the cluster without stopping it. It does not wait for the handoff, and
	// may be called any number of times. Without force, it refuses unless the other nodes can take over the clients.
	Drain func(ctx context.Context, force bool) error
	// Undrain undoes Drain. It fails if the node is stopping.
	Undrain func() error
	// CheckDatabase returns an error while the node's database is not that of its cluster. Routes
	// that use the database then return this error. It may be nil.
	CheckDatabase func() error
	Logger        *slog.Logger
}

const (
	maxBody        = 64 << 10
	defaultActors  = 100
	maxActors      = 1000
	requestTimeout = 30 * time.Second
	// longestRequest limits every request. It allows for a check that reads every row.
	longestRequest = 10 * time.Minute
	retryAfter     = "1"
)

// API is the http.Handler of the admin API. It is safe for concurrent use.
type API struct {
	cfg    Config
	log    *slog.Logger
	routes http.Handler
	// statuses lets concurrent GET /cluster requests share their calls to other nodes.
	statuses singleflight.Group
	// integritySlot is full while an integrity check runs. Only one may run at a time,
	// because it puts load on the database.
	integritySlot chan struct{}
}

// New returns an API.
func New(cfg Config) *API {
	a := &API{cfg: cfg, log: cfg.Logger.With("component", "operator"), integritySlot: make(chan struct{}, 1)}
	a.routes = a.newRoutes()
	return a
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.routes.ServeHTTP(w, r)
}

func (a *API) getFlags(*http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Flags.Flags(), nil
}

func (a *API) putFlags(r *http.Request) (int, any, error) {
	var change FlagChange
	d := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxBody))
	d.DisallowUnknownFields() // so that a misspelled flag is an error
	if err := d.Decode(&change); err != nil {
		return 0, nil, invalid("the body is not {actorSystem: bool, rolloutPercent: int}: %v", err)
	}
	if p := change.RolloutPercent; p != nil && (*p < 0 || *p > 100) {
		return 0, nil, invalid("rolloutPercent: %d is not between 0 and 100", *p)
	}
	if query := r.URL.Query(); query.Has("all") {
		at, err := time.Parse(time.RFC3339, query.Get("all"))
		if err != nil || at.Year() <= 1970 || at.Year() > 2200 {
			return 0, nil, invalid("all: must be the current time, in the form 2026-01-31T12:00:00Z")
		}
		change.All = at.UTC().Truncate(time.Microsecond)
	}
	old := a.cfg.Flags.Flags()
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	if err := a.cfg.Flags.SetFlags(ctx, change); err != nil {
		return 0, nil, fmt.Errorf("setting flags: %w", err)
	}
	f := a.cfg.Flags.Flags()
	a.log.Info("flags set", "actor_system", f.ActorSystem, "rollout_percent", f.RolloutPercent,
		"was_actor_system", old.ActorSystem, "was_rollout_percent", old.RolloutPercent)
	return http.StatusOK, f, nil
}

func (a *API) getActors(r *http.Request) (int, any, error) {
	limit := defaultActors
	if text := r.URL.Query().Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > maxActors {
			return 0, nil, invalid("limit: must be 1 to %d", maxActors)
		}
		limit = n
	}
	page, next := a.cfg.Actors.List(limit, r.URL.Query().Get("cursor"))
	if page == nil {
		page = []Actor{}
	}
	return http.StatusOK, ActorsPage{Actors: page, Cursor: next}, nil
}

func (a *API) getIntegrity(r *http.Request) (int, any, error) {
	since, err := ParseSince(r.URL.Query().Get("since"), time.Now())
	if err != nil {
		return 0, nil, invalid("since: %v", err)
	}
	select {
	case a.integritySlot <- struct{}{}:
		defer func() { <-a.integritySlot }()
	default:
		return 0, nil, conversation.NewError(conversation.Overloaded, "another integrity check is running")
	}
	found, err := a.cfg.Store.Integrity(r.Context(), since)
	if err != nil {
		return 0, nil, fmt.Errorf("checking the data: %w", err)
	}
	return http.StatusOK, found, nil
}

func (a *API) getConversation(ctx context.Context, r *http.Request) (persistence.Overview, error) {
	id, err := conversation.ParseConvoID(r.PathValue("convoId"))
	if err != nil {
		return persistence.Overview{}, err
	}
	return a.cfg.Store.Overview(ctx, id)
}

func (a *API) postDrain(r *http.Request) (int, any, error) {
	force := r.URL.Query().Get("force")
	if force != "" && force != "true" && force != "false" {
		return 0, nil, invalid("force: must be true or false")
	}
	a.log.Info("drain requested", "force", force == "true")
	return http.StatusAccepted, DrainResponse{Draining: true}, a.cfg.Drain(r.Context(), force == "true")
}

func (a *API) deleteDrain(*http.Request) (int, any, error) {
	return http.StatusOK, DrainResponse{}, a.cfg.Undrain()
}

func (a *API) respond(w http.ResponseWriter, status int, body any) {
	data, err := json.Marshal(body)
	if err != nil {
		a.log.Error("response not encoded", "error", err)
		http.Error(w, `{"error":"InternalServerError","message":"the response could not be encoded"}`, http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if _, err := w.Write(append(data, '\n')); err != nil {
		a.log.Debug("response not written", "error", err)
	}
}

func invalid(format string, args ...any) error {
	return conversation.NewError(conversation.InvalidRequest, format, args...)
}

func (a *API) respondError(w http.ResponseWriter, r *http.Request, err error) {
	status, e := xrpc.ErrorResponse(err, false) // admin requests are safe to repeat
	if status == http.StatusInternalServerError {
		a.log.Error("request failed", "method", r.Method, "path", r.URL.Path, "error", err)
	}
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", retryAfter)
	}
	a.respond(w, status, map[string]string{"error": string(e.Code), "message": e.Message})
}
