package router

import (
	"cmp"

	"catbird/conversation"
	"catbird/persistence"
)

type getWelcomeInput struct {
	ConvoID  string `json:"convoId" xrpc:"required"`
	DeviceID string `json:"deviceId"`
	AfterSeq *int64 `json:"afterSeq"`
}

// beforeAllWelcomes is lower than the seq of every welcome. The welcome of a conversation that was
// created at epoch 0 has seq 0.
const beforeAllWelcomes int64 = -1

type welcomeView struct {
	ConvoID  string `json:"convoId"`
	Welcome  []byte `json:"welcome"` // encoded as base64
	Epoch    int64  `json:"epoch"`
	Seq      int64  `json:"seq"`
	Accepted bool   `json:"accepted"`
}

// getWelcome returns a device's newest MLS Welcome message, or the oldest one after a seq.
func (rt *Router) getWelcome(r *request, in *getWelcomeInput) (welcomeView, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return welcomeView{}, err
	}
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return welcomeView{}, err
	}
	var w persistence.WelcomeView
	switch {
	case in.AfterSeq == nil:
		w, err = rt.config.Store.Welcome(r.ctx, convo, r.caller, in.DeviceID)
	case *in.AfterSeq < beforeAllWelcomes:
		err = conversation.NewError(conversation.InvalidRequest, "afterSeq: must be at least %d", beforeAllWelcomes)
	default:
		w, err = rt.config.Store.NextWelcome(r.ctx, convo, r.caller, in.DeviceID, *in.AfterSeq)
	}
	if err != nil {
		return welcomeView{}, err
	}
	if err := rt.inFlight.reserve(r, int64(len(w.Data))*responseCopies); err != nil {
		return welcomeView{}, err
	}
	accepted, err := rt.config.Store.Accepted(r.ctx, convo, r.caller)
	return welcomeView{ConvoID: convo, Welcome: emptyIfNil(w.Data), Epoch: w.Epoch, Seq: w.Seq, Accepted: accepted}, err
}

type getWelcomesInput struct {
	DeviceID string `json:"deviceId"`
	Limit    *int64 `json:"limit"`
	Cursor   string `json:"cursor"`
	Former   bool   `json:"former"`
}

type getWelcomesOutput struct {
	Welcomes []welcomeView `json:"welcomes"`
	Cursor   string        `json:"cursor,omitempty"`
}

// getWelcomes returns a page of a device's pending welcomes.
func (rt *Router) getWelcomes(r *request, in *getWelcomesInput) (getWelcomesOutput, error) {
	limit, err := pageLimit(in.Limit)
	if err := cmp.Or(err, conversation.CheckDeviceID(in.DeviceID)); err != nil {
		return getWelcomesOutput{}, err
	}
	if _, err := conversation.ParseConvoID(in.Cursor); in.Cursor != "" && err != nil {
		return getWelcomesOutput{}, conversation.NewError(conversation.InvalidCursor, "cursor: was not returned by this service")
	}
	list, one := rt.config.Store.PendingWelcomes, getWelcomeInput{DeviceID: in.DeviceID}
	if in.Former {
		list, one.AfterSeq = rt.config.Store.AllPendingWelcomes, new(beforeAllWelcomes)
	}
	convos, err := list(r.ctx, r.caller, in.DeviceID, in.Cursor, limit+1)
	if err != nil {
		return getWelcomesOutput{}, err
	}
	out, size := getWelcomesOutput{Welcomes: []welcomeView{}}, 0
	for i, convo := range convos {
		if i == limit || size >= conversation.MaxWelcome {
			out.Cursor = convos[i-1]
			break
		}
		one.ConvoID = convo
		w, err := rt.getWelcome(r, &one)
		if code := conversation.CodeOf(err); code == conversation.WelcomeNotFound || code == conversation.NotMember {
			continue // confirmed or removed in the meantime
		}
		if err != nil {
			return getWelcomesOutput{}, err
		}
		out.Welcomes, size = append(out.Welcomes, w), size+len(w.Welcome)
	}
	return out, nil
}

func emptyIfNil(b []byte) []byte {
	if b == nil {
		return []byte{} // encoding/json writes nil as null
	}
	return b
}

type confirmWelcomeInput struct {
	ConvoID      string `json:"convoId" xrpc:"required"`
	Success      bool   `json:"success" xrpc:"required"`
	DeviceID     string `json:"deviceId"`
	ErrorDetails string `json:"errorDetails"`
	Seq          *int64 `json:"seq"`
}

type confirmWelcomeOutput struct {
	Confirmed bool `json:"confirmed"`
}

// confirmWelcome records whether the caller could join the group with its Welcome
// message. The text of errorDetails is not logged, because it may contain anything.
func (rt *Router) confirmWelcome(r *request, in *confirmWelcomeInput) (confirmWelcomeOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return confirmWelcomeOutput{}, err
	}
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return confirmWelcomeOutput{}, err
	}
	switch {
	case in.Seq == nil:
		err = rt.config.Store.ConfirmWelcome(r.ctx, convo, r.caller, in.DeviceID, in.Success)
	case *in.Seq < 0:
		err = conversation.NewError(conversation.InvalidRequest, "seq: must not be negative")
	case in.Success:
		err = rt.config.Store.ConfirmWelcomes(r.ctx, convo, r.caller, in.DeviceID, *in.Seq)
	default: // only checks the membership
		err = rt.config.Store.ConfirmWelcomes(r.ctx, convo, r.caller, in.DeviceID, beforeAllWelcomes)
	}
	if err != nil {
		return confirmWelcomeOutput{}, err
	}
	if !in.Success {
		rt.log.InfoContext(r.ctx, "client could not join with its Welcome message",
			"request_id", r.tracing.id, "convo", convo, "did", r.caller, "details_bytes", len(in.ErrorDetails))
	}
	return confirmWelcomeOutput{Confirmed: true}, nil
}
