package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// Files is the node's bucket or directory for files.
type Files interface {
	Status() FilesStatus
	// Take makes the node's database the owner. Without force, it refuses if that looks like a mistake.
	Take(ctx context.Context, force bool) error
	// Sweep looks for files without a record. If confirmed is their number, it deletes them at once.
	Sweep(ctx context.Context, confirmed int64) (Sweep, error)
}

// FilesStatus says whether the store for files works, and whether it belongs to the node's database.
type FilesStatus struct {
	// State is owned, resuming, contested, foreign, unusable, checking, or "not configured".
	State     string   `json:"state"`
	Problems  []string `json:"problems"`
	LastSweep Sweep    `json:"lastSweep"`
	// HeldUntil is when the database may delete the files from before it got the bucket. It is absent from then on.
	HeldUntil time.Time `json:"heldUntil,omitzero"`
}

// Sweep is the result of a search for strays, which are files without a record in the database.
type Sweep struct {
	Files   int64 `json:"files"`
	Strays  int64 `json:"strays"`
	Deleted int64 `json:"deleted,omitempty"`
	// Refused is true if there are too many strays to delete them without a confirmation.
	Refused bool `json:"refused"`
}

type takeRequest struct {
	Force bool `json:"force"`
}

type sweepRequest struct {
	Delete int64 `json:"delete"`
}

// readOptions reads a body that may be empty.
func readOptions(r *http.Request, options any, form string) error {
	d := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxBody))
	d.DisallowUnknownFields()
	if err := d.Decode(options); err != nil && r.ContentLength != 0 {
		return invalid("the body is not %s: %v", form, err)
	}
	return nil
}

func (a *API) getFiles(*http.Request) (int, any, error) {
	return http.StatusOK, a.cfg.Files.Status(), nil
}

func (a *API) takeFiles(r *http.Request) (int, any, error) {
	var in takeRequest
	if err := readOptions(r, &in, "{force: bool}"); err != nil {
		return 0, nil, err
	}
	if err := a.cfg.Files.Take(r.Context(), in.Force); err != nil {
		return 0, nil, err
	}
	return a.getFiles(r)
}

func (a *API) sweepFiles(r *http.Request) (int, any, error) {
	var in sweepRequest
	if err := readOptions(r, &in, "{delete: int}"); err != nil {
		return 0, nil, err
	}
	if in.Delete < 0 {
		return 0, nil, invalid("delete: must not be negative")
	}
	result, err := a.cfg.Files.Sweep(r.Context(), in.Delete)
	return http.StatusOK, result, err
}

// Files returns the status of the node's store for files.
func (c *Client) Files(ctx context.Context) (s FilesStatus, err error) {
	return s, c.do(ctx, http.MethodGet, "/files", nil, &s)
}

// TakeFiles makes the node's database the owner of the store for files.
func (c *Client) TakeFiles(ctx context.Context, force bool) (s FilesStatus, err error) {
	return s, c.do(ctx, http.MethodPost, "/files/take", takeRequest{force}, &s)
}

// SweepFiles looks for files without a record. If confirmed is their number, it deletes them at once.
func (c *Client) SweepFiles(ctx context.Context, confirmed int64) (s Sweep, err error) {
	return s, c.do(ctx, http.MethodPost, "/files/sweep", sweepRequest{confirmed}, &s)
}
