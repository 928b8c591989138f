package router

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type exportAccountInput struct {
	Limit  *int64 `json:"limit"`
	Cursor string `json:"cursor"`
}

type recordView struct {
	Kind     string            `json:"kind"`
	ID       string            `json:"id,omitempty"`
	ConvoID  string            `json:"convoId,omitempty"`
	DID      string            `json:"did"`
	OtherDID string            `json:"otherDid,omitempty"`
	DeviceID string            `json:"deviceId,omitempty"`
	Text     string            `json:"text,omitempty"`
	Seq      int64             `json:"seq,omitempty"`
	Size     int64             `json:"size,omitempty"`
	Since    *xrpc.Time        `json:"since,omitempty"`
	Until    *xrpc.Time        `json:"until,omitempty"`
	Data     *xrpc.BytesObject `json:"data,omitempty"`
}

// ExportPage is a page of what is stored about an account.
type ExportPage struct {
	Records []recordView `json:"records"`
	Cursor  string       `json:"cursor,omitempty"`
}

// exportAccount returns a page of what is stored about the caller's account.
func (rt *Router) exportAccount(r *request, in *exportAccountInput) (ExportPage, error) {
	limit, err := pageLimit(in.Limit)
	if err != nil {
		return ExportPage{}, err
	}
	page, err := Export(r.ctx, rt.config.Store, conversation.Account(r.caller), in.Cursor, limit)
	if err != nil {
		return ExportPage{}, err
	}
	size := int64(len(page.Records)) * memberSize
	for i := range page.Records {
		if data := page.Records[i].Data; data != nil {
			size += 3 * int64(len(data.Bytes)) // the bytes, and their encoding in the response
		}
	}
	return page, rt.inFlight.reserve(r, size)
}

// Export returns a page of exportAccount. The admin API uses it, too.
func Export(ctx context.Context, store persistence.Exports, account, cursor string, limit int) (ExportPage, error) {
	records, next, err := persistence.Export(ctx, store, account, cursor, limit)
	page := ExportPage{Records: make([]recordView, len(records)), Cursor: next}
	for i := range records {
		page.Records[i] = viewRecord(&records[i])
	}
	return page, err
}

func viewRecord(r *persistence.Record) recordView {
	v := recordView{
		Kind: string(r.Kind), ID: r.ID, ConvoID: r.Convo, DID: r.DID, OtherDID: r.Other, DeviceID: r.Device, Text: r.Text,
		Since: viewKnownTime(r.Since),
	}
	if r.Until.Before(conversation.KeptForever) {
		v.Until = viewKnownTime(r.Until)
	}
	if r.Kind == persistence.RecordFile {
		v.Size = r.Number
	} else if r.Kind != persistence.RecordMembership {
		v.Seq = r.Number
	}
	if len(r.Data) > 0 {
		v.Data = &xrpc.BytesObject{Bytes: r.Data}
	}
	return v
}

type deleteAccountInput struct {
	Confirm string `json:"confirm" xrpc:"required"`
}

type deleteAccountOutput struct{}

// deleteAccount records the erasure of the caller's account, and ends its sessions.
func (rt *Router) deleteAccount(r *request, in *deleteAccountInput) (deleteAccountOutput, error) {
	account := conversation.Account(r.caller)
	if in.Confirm != "delete "+account {
		return deleteAccountOutput{}, conversation.NewError(conversation.InvalidRequest,
			`confirm: must be "delete %s", because this cannot be undone`, account)
	}
	if rt.config.ErasureRequested != nil {
		defer rt.config.ErasureRequested()
	}
	if err := rt.config.Store.RequestErasure(r.ctx, account); err != nil {
		return deleteAccountOutput{}, err
	}
	if err := rt.config.Verifier.DeleteAccessTokens(r.ctx, r.caller, ""); err != nil { // the erasure deletes the tokens too
		rt.log.WarnContext(r.ctx, "cannot end the sessions of a deleted account yet", "request_id", r.tracing.id, "error", err)
	}
	return deleteAccountOutput{}, nil
}

// viewErasure returns the time of an account's last erasure, if it has had one.
func viewErasure(at *time.Time) *xrpc.Time {
	if at == nil {
		return nil
	}
	return viewKnownTime(at.UTC())
}
