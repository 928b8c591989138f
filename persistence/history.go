package persistence

import (
	"context"
	"time"
)

// HistoryRequest is the mailbox through which two devices of a DID agree on a transfer of history.
// Each field after ExpiresAt is empty until it is written, and is written at most once.
type HistoryRequest struct {
	ID                   string // chosen by the requester, as a commitment to RequesterKey
	Requester            string // a device id
	CreatedAt, ExpiresAt time.Time

	Responder    string // a device id
	ResponderKey []byte
	RequesterKey []byte
	Archive      []byte // where the archive is, encrypted
}

// HistoryUpdate is a device's next step in a [HistoryRequest]. It has either Key or Archive.
type HistoryUpdate struct {
	ID, Device   string
	Key, Archive []byte
}

// HistoryRequests stores at most one request for each registered device. A request that has expired,
// or one of whose devices was removed, does not exist for any method.
type HistoryRequests interface {
	// CreateHistoryRequest stores a request with the ID, Requester and times of r, in place of the
	// device's earlier one. It does nothing if the ID is in use or the device is not registered.
	CreateHistoryRequest(ctx context.Context, did string, r HistoryRequest) error
	// ListHistoryRequests returns the requests of did, oldest first.
	ListHistoryRequests(ctx context.Context, did string) ([]HistoryRequest, error)
	// UpdateHistoryRequest takes the request's next step: the key of another registered device, which
	// becomes the responder, then the key of the requester, then the responder's archive. It ignores
	// any other update.
	UpdateHistoryRequest(ctx context.Context, did string, u HistoryUpdate) error
	// DeleteHistoryRequest deletes a request, if it exists.
	DeleteHistoryRequest(ctx context.Context, did, id string) error
}
