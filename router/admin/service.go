package admin

import (
	"context"
	"net/http"
	"time"

	"catbird/events/push"
)

// Service is what a node offers to its users, for catbirdctl status.
type Service struct {
	DID string `json:"did"`
	// URL is the origin at which clients reach the service, or "" if the node does not have it.
	URL string `json:"url"`
	// App is true if the chat app belongs at URL.
	App bool `json:"app"`
	// Upload is the largest request that clients send to URL.
	Upload Upload `json:"upload"`
	// Embedded is false with PostgreSQL.
	Embedded bool `json:"embedded"`
	// Disk is that of DATA_DIR, or nil if neither the database nor the files are there.
	Disk *Disk `json:"disk"`
	// Push lists the push services that this node has used recently.
	Push []push.ServiceHealth `json:"push"`
	// Allowed is the length of the list of allowed accounts.
	Allowed int `json:"allowed"`
	// RetentionSeconds is MESSAGE_RETENTION or its default.
	RetentionSeconds int64 `json:"retentionSeconds"`
	// Evictable is true if messages and files over 30 days old are deleted early when space runs out.
	Evictable bool `json:"evictable,omitempty"`
	// EvictedAt is when that last happened, if it has since the node started. Quotas do not count.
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

// Service returns what the node offers to its users.
func (c *Client) Service(ctx context.Context) (s Service, err error) {
	return s, c.do(ctx, http.MethodGet, "/service", nil, &s)
}
