package router

import (
	"regexp"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

// The limits of a history request. The sizes are in bytes.
const (
	MaxHistoryKey      = 1 << 10
	MaxHistoryArchive  = 40 << 10
	historyRequestLife = 24 * time.Hour
)

var historyRequestID = regexp.MustCompile(`^[0-9a-f]{64}$`)

type historyRequestView struct {
	RequestID    string            `json:"requestId"`
	DeviceID     string            `json:"deviceId"`
	CreatedAt    xrpc.Time         `json:"createdAt"`
	ExpiresAt    xrpc.Time         `json:"expiresAt"`
	ResponderID  string            `json:"responderId,omitempty"`
	ResponderKey *xrpc.BytesObject `json:"responderKey,omitempty"`
	RequesterKey *xrpc.BytesObject `json:"requesterKey,omitempty"`
	Archive      *xrpc.BytesObject `json:"archive,omitempty"`
}

func viewOptionalBytes(b []byte) *xrpc.BytesObject {
	if len(b) == 0 {
		return nil
	}
	return &xrpc.BytesObject{Bytes: b}
}

type getHistoryRequestsInput struct{}

type getHistoryRequestsOutput struct {
	Requests []historyRequestView `json:"requests"`
}

// getHistoryRequests returns the open requests of the caller's devices.
func (rt *Router) getHistoryRequests(r *request, _ *getHistoryRequestsInput) (getHistoryRequestsOutput, error) {
	requests, err := rt.config.Store.ListHistoryRequests(r.ctx, r.caller)
	out := getHistoryRequestsOutput{Requests: []historyRequestView{}}
	for i := range requests {
		h := &requests[i]
		out.Requests = append(out.Requests, historyRequestView{
			h.ID, h.Requester, viewTime(h.CreatedAt), viewTime(h.ExpiresAt),
			h.Responder, viewOptionalBytes(h.ResponderKey), viewOptionalBytes(h.RequesterKey), viewOptionalBytes(h.Archive),
		})
	}
	return out, err
}

func checkHistoryRequestID(id string) error {
	if !historyRequestID.MatchString(id) {
		return conversation.NewError(conversation.InvalidRequest, "requestId: must have 64 lower-case hexadecimal digits")
	}
	return nil
}

// checkHistoryStep checks the id of a request, and that a named device of the caller takes the step.
func (rt *Router) checkHistoryStep(r *request, id, device string) error {
	if err := checkHistoryRequestID(id); err != nil {
		return err
	}
	if err := conversation.CheckDeviceID(device); err != nil {
		return err
	}
	devices, err := rt.config.Store.ListDevices(r.ctx, []string{r.caller})
	if err != nil {
		r.mayHaveWritten = false
		return err
	}
	if device == "" || !slices.Contains(devices, persistence.Device{DID: r.caller, ID: device}) {
		return conversation.NewError(conversation.NotAuthorized, "deviceId: is not one of your registered devices")
	}
	return nil
}

type createHistoryRequestInput struct {
	RequestID string `json:"requestId" xrpc:"required"`
	DeviceID  string `json:"deviceId" xrpc:"required"`
}

type historyRequestOutput struct{}

// createHistoryRequest asks the caller's other devices for their history.
func (rt *Router) createHistoryRequest(r *request, in *createHistoryRequestInput) (historyRequestOutput, error) {
	if err := rt.checkHistoryStep(r, in.RequestID, in.DeviceID); err != nil {
		return historyRequestOutput{}, err
	}
	now := rt.now()
	h := persistence.HistoryRequest{ID: in.RequestID, Requester: in.DeviceID, CreatedAt: now, ExpiresAt: now.Add(historyRequestLife)}
	return historyRequestOutput{}, rt.config.Store.CreateHistoryRequest(r.ctx, r.caller, h)
}

type updateHistoryRequestInput struct {
	RequestID string     `json:"requestId" xrpc:"required"`
	DeviceID  string     `json:"deviceId" xrpc:"required"`
	Key       xrpc.Bytes `json:"key"`
	Archive   xrpc.Bytes `json:"archive"`
}

// updateHistoryRequest stores a device's next step. A step that is out of turn has no effect, so that
// a retry needs no idempotency key.
func (rt *Router) updateHistoryRequest(r *request, in *updateHistoryRequestInput) (out historyRequestOutput, err error) {
	switch {
	case (len(in.Key) == 0) == (len(in.Archive) == 0):
		return out, conversation.NewError(conversation.InvalidRequest, "key: send either key or archive")
	case len(in.Key) > MaxHistoryKey:
		return out, conversation.NewError(conversation.MessageTooLarge, "key: more than %d bytes", MaxHistoryKey)
	case len(in.Archive) > MaxHistoryArchive:
		return out, conversation.NewError(conversation.MessageTooLarge, "archive: more than %d bytes", MaxHistoryArchive)
	}
	if err := rt.checkHistoryStep(r, in.RequestID, in.DeviceID); err != nil {
		return out, err
	}
	u := persistence.HistoryUpdate{ID: in.RequestID, Device: in.DeviceID, Key: in.Key, Archive: in.Archive}
	return out, rt.config.Store.UpdateHistoryRequest(r.ctx, r.caller, u)
}

type deleteHistoryRequestInput struct {
	RequestID string `json:"requestId" xrpc:"required"`
}

// deleteHistoryRequest ends a request. It succeeds if there is none.
func (rt *Router) deleteHistoryRequest(r *request, in *deleteHistoryRequestInput) (historyRequestOutput, error) {
	if err := checkHistoryRequestID(in.RequestID); err != nil {
		return historyRequestOutput{}, err
	}
	return historyRequestOutput{}, rt.config.Store.DeleteHistoryRequest(r.ctx, r.caller, in.RequestID)
}
