package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"catbird/persistence"
	"catbird/router"
)

const exportPageSize = 100

// Erasures is what the API needs to export and erase accounts.
type Erasures interface {
	persistence.Exports
	RequestErasure(ctx context.Context, account string) error
	FindErasure(ctx context.Context, account string) (*persistence.Erasure, error)
}

// ErasureStatus says whether an account is being erased.
type ErasureStatus struct {
	Account     string    `json:"account"`
	Erasing     bool      `json:"erasing"`
	Step        string    `json:"step,omitempty"`
	RequestedAt time.Time `json:"requestedAt,omitzero"`
	// Warnings says why a restore could undo the erasure. Only the response to its request has them.
	Warnings []string `json:"warnings,omitempty"`
}

// ExportPage is a page of what is stored about an account, as exportAccount returns it.
type ExportPage struct {
	Records []json.RawMessage `json:"records"`
	Cursor  string            `json:"cursor"`
}

// forAccount returns a handler for a path that names an account.
func (a *API) forAccount(h func(ctx context.Context, account string, query url.Values) (any, error)) handler {
	return limited(func(ctx context.Context, r *http.Request) (any, error) {
		if strings.Contains(r.PathValue("did"), "#") {
			return nil, invalid("did: has a fragment, but this applies to the whole account")
		}
		account, err := a.resolveAccount(ctx, r.PathValue("did"))
		if err != nil {
			return nil, err
		}
		return h(ctx, account, r.URL.Query())
	})
}

func (a *API) getExport(ctx context.Context, account string, query url.Values) (any, error) {
	return router.Export(ctx, a.cfg.Erasures, account, query.Get("cursor"), exportPageSize)
}

func (a *API) getErasure(ctx context.Context, account string, _ url.Values) (any, error) {
	return a.erasureStatus(ctx, account)
}

func (a *API) erasureStatus(ctx context.Context, account string) (ErasureStatus, error) {
	e, err := a.cfg.Erasures.FindErasure(ctx, account)
	if err != nil || e == nil {
		return ErasureStatus{Account: account}, err
	}
	return ErasureStatus{Account: account, Erasing: true, Step: e.Step, RequestedAt: e.RequestedAt.UTC()}, nil
}

func (a *API) putErasure(ctx context.Context, account string, _ url.Values) (any, error) {
	status, err := a.requestErasure(ctx, account)
	if err == nil {
		status.Warnings = a.unrecorded(ctx, account)
	}
	return status, err
}

func (a *API) requestErasure(ctx context.Context, account string) (ErasureStatus, error) {
	defer a.cfg.ErasureRequested()
	if err := a.cfg.Erasures.RequestErasure(ctx, account); err != nil {
		return ErasureStatus{}, fmt.Errorf("recording the erasure: %w", err)
	}
	a.log.Info("erasure requested")
	return a.erasureStatus(ctx, account)
}

// Export returns a page of what is stored about an account.
func (c *Client) Export(ctx context.Context, account, cursor string) (p ExportPage, err error) {
	return p, c.do(ctx, http.MethodGet, "/exports/"+segment(account)+"?"+url.Values{"cursor": {cursor}}.Encode(), nil, &p)
}

// Erase starts the erasure of an account, which cannot be undone.
func (c *Client) Erase(ctx context.Context, account string) (s ErasureStatus, err error) {
	return s, c.do(ctx, http.MethodPut, "/erasures/"+segment(account), nil, &s)
}

// Erasure returns whether an account is being erased.
func (c *Client) Erasure(ctx context.Context, account string) (s ErasureStatus, err error) {
	return s, c.do(ctx, http.MethodGet, "/erasures/"+segment(account), nil, &s)
}
