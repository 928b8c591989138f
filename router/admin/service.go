package admin

import (
	"context"
	"net/http"
	"time"

	"catbird/events/push"
	"catbird/persistence"
)

// Service describes the service that a node provides to its users. catbirdctl status checks it.
type Service struct {
	DID string `json:"did"`
	// URL is the origin at which clients reach the service, or "" if the node cannot determine it.
	URL string `json:"url"`
	// App is true if the node is configured to serve the chat app at URL.
	App bool `json:"app"`
	// Upload is the largest request that clients send to URL.
	Upload Upload `json:"upload"`
	// Embedded is false with PostgreSQL.
	Embedded bool `json:"embedded"`
	// Disk describes the disk of DATA_DIR. It is nil if neither the database nor the files are there.
	Disk *Disk `json:"disk"`
	// Push lists the push services that this node has used recently.
	Push []push.ServiceHealth `json:"push"`
	// Allowed is the length of the list of allowed accounts.
	Allowed int `json:"allowed"`
	// RetentionSeconds is MESSAGE_RETENTION or its default.
	RetentionSeconds int64 `json:"retentionSeconds"`
	// Evictable is true if messages and files over 30 days old are deleted early when space runs out.
	Evictable bool `json:"evictable,omitempty"`
	// EvictedAt is when the node last deleted data early because space ran out, or zero if it has not done so since it
	// started. Deletions because of an account's quota do not count.
	EvictedAt time.Time `json:"evictedAt,omitzero"`
}

// Upload describes a request with a large body.
type Upload struct {
	Method string `json:"method"`
	Path   string `json:"path"`
	Bytes  int64  `json:"bytes"`
}

// Disk is the space of a file system, in bytes.
type Disk struct {
	Size int64 `json:"size"`
	Free int64 `json:"free"`
}

func (a *API) getService(*http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Service(), nil
}

// Service returns the description of the service that the node provides to its users.
func (c *Client) Service(ctx context.Context) (s Service, err error) {
	return s, c.do(ctx, http.MethodGet, "/service", nil, &s)
}

func (a *API) getGrowth(r *http.Request) (int, any, error) {
	growth, err := a.cfg.Store.Growth(r.Context())
	return http.StatusOK, growth, err
}

// Growth returns the size of the database, and how fast it grows.
func (c *Client) Growth(ctx context.Context) (g persistence.Growth, err error) {
	return g, c.do(ctx, http.MethodGet, "/growth", nil, &g)
}
