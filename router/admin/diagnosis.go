package admin

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"catbird/router/traffic"
)

// Limits and defaults of the parameter duration.
const (
	MaxSample   = time.Minute
	MaxOverride = 24 * time.Hour

	defaultSample   = 2 * time.Second
	defaultProfile  = 10 * time.Second
	defaultOverride = 15 * time.Minute
)

// LogLevel is the log level of a node, in the form of LOG_LEVEL.
type LogLevel struct {
	Level string `json:"level"`
	// Configured is the level with which the node has started. The node goes back to that level at the time Until.
	Configured string    `json:"configured"`
	Until      time.Time `json:"until,omitzero"`
}

// Readiness is the response to /health/ready.
type Readiness struct {
	Ready  bool            `json:"ready"`
	Checks map[string]bool `json:"checks"`
}

// Jobs is the response to GET /jobs.
type Jobs struct {
	Jobs []Job `json:"jobs"`
}

// Job is a background job of a node.
type Job struct {
	Name         string  `json:"name"`
	EverySeconds float64 `json:"everySeconds"`
	// OnePerCluster is true if only one node runs the job in each interval.
	OnePerCluster bool `json:"onePerCluster"`
	Running       bool `json:"running"`
	// LastRun is nil if no run has ended on this node since it started.
	LastRun *JobRun `json:"lastRun"`
}

// JobRun is a run of a [Job] that has ended.
type JobRun struct {
	StartedAt time.Time `json:"startedAt"`
	Seconds   float64   `json:"seconds"`
	// Error is "" if the run has succeeded.
	Error string `json:"error,omitempty"`
}

// Diagnosis examines a running node. Its methods may be called from any goroutine. Errors meant for the operator are of
// type *conversation.Error.
type Diagnosis interface {
	// Traffic counts the node's requests for the duration d.
	Traffic(ctx context.Context, d time.Duration) (traffic.Report, error)
	// Settings returns the settings that apply now, without secrets.
	Settings() map[string]string
	Jobs() []Job
	LogLevel() LogLevel
	// SetLogLevel applies a level for the duration d. With "", it returns to the configured level.
	SetLogLevel(level string, d time.Duration) error
	// Profile returns one of Go's profiles. For a profile that must be recorded, such as cpu, it records for the
	// duration d.
	Profile(ctx context.Context, name string, d time.Duration) ([]byte, error)
	Readiness(ctx context.Context) Readiness
	// Metrics returns the handler of /metrics.
	Metrics() http.Handler
}

// diagnosisPaths are the routes that work without the database.
var diagnosisPaths = []string{"/traffic", "/settings", "/jobs", "/log-level", "/profiles/:name", "/readiness", "/metrics"}

func parseDuration(text string, fallback, limit time.Duration) (time.Duration, error) {
	if text == "" {
		return fallback, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 || d > limit {
		return 0, invalid("duration: must be like 10s, above 0 and at most %v", limit)
	}
	return d, nil
}

func (a *API) getTraffic(r *http.Request) (int, any, error) {
	d, err := parseDuration(r.URL.Query().Get("duration"), defaultSample, MaxSample)
	if err != nil {
		return 0, nil, err
	}
	report, err := a.cfg.Diagnosis.Traffic(r.Context(), d)
	return http.StatusOK, report, err
}

func (a *API) getSettings(*http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Diagnosis.Settings(), nil
}

func (a *API) getJobs(*http.Request) (int, any, error) {
	return http.StatusOK, Jobs{a.cfg.Diagnosis.Jobs()}, nil
}

func (a *API) getLogLevel(*http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Diagnosis.LogLevel(), nil
}

type levelChange struct {
	Level    *string `json:"level"`
	Duration string  `json:"duration,omitempty"`
}

func (a *API) putLogLevel(r *http.Request) (int, any, error) {
	var change levelChange
	if readOptions(r, &change, "") != nil || change.Level == nil {
		return 0, nil, invalid("the body is not {level: string, duration?: string}")
	}
	d, err := parseDuration(change.Duration, defaultOverride, MaxOverride)
	if err != nil {
		return 0, nil, err
	}
	if err := a.cfg.Diagnosis.SetLogLevel(*change.Level, d); err != nil {
		return 0, nil, err
	}
	return a.getLogLevel(r)
}

// binary is a response that is not JSON.
type binary []byte

// ServeHTTP implements http.Handler.
func (b binary) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // fails only if the client has disconnected
}

func (a *API) getProfile(r *http.Request) (int, any, error) {
	d, err := parseDuration(r.URL.Query().Get("duration"), defaultProfile, MaxSample)
	if err != nil {
		return 0, nil, err
	}
	profile, err := a.cfg.Diagnosis.Profile(r.Context(), r.PathValue("name"), d)
	return http.StatusOK, binary(profile), err
}

func (a *API) getReadiness(r *http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Diagnosis.Readiness(r.Context()), nil
}

func (a *API) getMetrics(*http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Diagnosis.Metrics(), nil
}

// Traffic makes the node count its requests for the duration d.
func (c *Client) Traffic(ctx context.Context, d time.Duration) (r traffic.Report, err error) {
	return r, c.do(ctx, http.MethodGet, "/traffic?"+url.Values{"duration": {d.String()}}.Encode(), nil, &r)
}

// Settings returns the settings that apply on the node now, without secrets.
func (c *Client) Settings(ctx context.Context) (s map[string]string, err error) {
	return s, c.do(ctx, http.MethodGet, "/settings", nil, &s)
}

// Jobs returns the node's background jobs.
func (c *Client) Jobs(ctx context.Context) (j Jobs, err error) {
	return j, c.do(ctx, http.MethodGet, "/jobs", nil, &j)
}

// LogLevel returns the node's log level.
func (c *Client) LogLevel(ctx context.Context) (l LogLevel, err error) {
	return l, c.do(ctx, http.MethodGet, "/log-level", nil, &l)
}

// SetLogLevel applies a level for the duration d. With "", the node returns to its configured level.
func (c *Client) SetLogLevel(ctx context.Context, level string, d time.Duration) (l LogLevel, err error) {
	return l, c.do(ctx, http.MethodPut, "/log-level", levelChange{&level, d.String()}, &l)
}
