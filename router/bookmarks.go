package router

import (
	"crypto/sha256"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type putBookmarkInput struct {
	ConvoID    string     `json:"convoId" xrpc:"required"`
	Bookmark   xrpc.Bytes `json:"bookmark" xrpc:"required"`
	Roster     xrpc.Bytes `json:"roster"`
	RosterHash xrpc.Bytes `json:"rosterHash"`
}

type putBookmarkOutput struct{}

// putBookmark replaces the bookmark of the caller's account. Like a commit, it can use the reserve of the
// quota of bytes.
func (rt *Router) putBookmark(r *request, in *putBookmarkInput) (out putBookmarkOutput, err error) {
	convo, err := r.setConvo(in.ConvoID)
	switch {
	case err != nil:
		return out, err
	case len(in.Bookmark) == 0:
		return out, conversation.NewError(conversation.InvalidRequest, "bookmark: must not be empty")
	case len(in.Roster) == 0 && len(in.RosterHash) != sha256.Size:
		return out, conversation.NewError(conversation.InvalidRequest, "roster: must not be empty, unless rosterHash has %d bytes", sha256.Size)
	case len(in.Bookmark) > conversation.MaxBookmark:
		return out, conversation.NewError(conversation.MessageTooLarge, "bookmark: more than %d bytes", conversation.MaxBookmark)
	case len(in.Roster) > conversation.MaxRoster:
		return out, conversation.NewError(conversation.MessageTooLarge, "roster: more than %d bytes", conversation.MaxRoster)
	}
	if err := rt.config.Quotas.CheckBytes(r.caller, true); err != nil {
		return out, err
	}
	err = rt.config.Store.PutBookmark(r.ctx, convo, r.caller, persistence.Bookmark{Data: in.Bookmark, Roster: in.Roster, RosterHash: in.RosterHash})
	rt.countWrite(r, len(in.Bookmark)+len(in.Roster), err)
	return out, err
}

type getBookmarkInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

// getBookmarkOutput has its fields in base64.
type getBookmarkOutput struct {
	Bookmark []byte `json:"bookmark"`
	Roster   []byte `json:"roster"`
}

// getBookmark returns the bookmark of the caller's account.
func (rt *Router) getBookmark(r *request, in *getBookmarkInput) (getBookmarkOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return getBookmarkOutput{}, err
	}
	if _, err := rt.config.Store.Epoch(r.ctx, convo, r.caller); err != nil { // checks membership
		return getBookmarkOutput{}, err
	}
	b, err := rt.config.Store.Bookmark(r.ctx, convo, r.caller)
	if err != nil {
		return getBookmarkOutput{}, err
	}
	return getBookmarkOutput{b.Data, b.Roster}, rt.inFlight.reserve(r, int64(len(b.Roster))*responseCopies)
}
