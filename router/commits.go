package router

import (
	"catbird/conversation"
	"catbird/mls"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type commitInput struct {
	ConvoID        string      `json:"convoId" xrpc:"required"`
	Commit         xrpc.Base64 `json:"commit" xrpc:"required"`
	GroupInfo      xrpc.Base64 `json:"groupInfo"`
	IdempotencyKey string      `json:"idempotencyKey"`
	ExpectedEpoch  *int64      `json:"expectedEpoch"`
}

// commit stores an MLS commit that does not change the list of members.
func (rt *Router) commit(r *request, in *commitInput) (changeResult, error) {
	if mls.IsKeyUpdate(in.Commit) {
		if err := rt.shed(classOrdinary); err != nil {
			return changeResult{}, err
		}
	}
	return rt.changeGroup(r, in.ConvoID, in.IdempotencyKey, conversation.Commit{
		Commit: in.Commit, ExpectedEpoch: in.ExpectedEpoch, GroupInfo: in.GroupInfo,
	})
}

type getCommitsInput struct {
	ConvoID   string `json:"convoId" xrpc:"required"`
	FromEpoch int64  `json:"fromEpoch" xrpc:"required"`
	ToEpoch   *int64 `json:"toEpoch"`
}

type getCommitsOutput struct {
	ConvoID string       `json:"convoId"`
	Commits []commitView `json:"commits"`
}

// getCommits returns the commits in a range of epochs, up to the limits of one response.
// The client continues after the last one.
func (rt *Router) getCommits(r *request, in *getCommitsInput) (getCommitsOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return getCommitsOutput{}, err
	}
	switch {
	case in.FromEpoch < 0:
		return getCommitsOutput{}, conversation.NewError(conversation.InvalidRequest, "fromEpoch: must not be negative")
	case in.ToEpoch != nil && *in.ToEpoch < in.FromEpoch:
		return getCommitsOutput{}, conversation.NewError(conversation.InvalidEpochRange,
			"toEpoch: %d is less than fromEpoch, %d", *in.ToEpoch, in.FromEpoch)
	}
	page, err := rt.config.Store.Commits(r.ctx, persistence.CommitsQuery{
		Convo: convo, Caller: r.caller, From: in.FromEpoch, To: in.ToEpoch,
		Limit: conversation.MaxCommits, MaxBytes: conversation.MaxResponseBytes,
	})
	if err != nil {
		return getCommitsOutput{}, err
	}
	if err := rt.inFlight.reserve(r, responseSize(page.Commits)); err != nil {
		return getCommitsOutput{}, err
	}
	return getCommitsOutput{ConvoID: convo, Commits: viewCommits(page.Commits)}, nil
}

type getGroupInfoInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

type getGroupInfoOutput struct {
	ConvoID     string `json:"convoId"`
	GroupInfo   []byte `json:"groupInfo"` // encoded as base64
	Epoch       int64  `json:"epoch"`
	RatchetTree []byte `json:"ratchetTree,omitempty"` // encoded as base64
}

// getGroupInfo returns what a member's device needs to join by an external commit.
func (rt *Router) getGroupInfo(r *request, in *getGroupInfoInput) (getGroupInfoOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return getGroupInfoOutput{}, err
	}
	info, err := rt.config.Store.GroupInfo(r.ctx, convo, r.caller)
	if err != nil {
		return getGroupInfoOutput{}, err
	}
	if info.Protected && len(info.Tree) == 0 && !conversation.HasTree(info.Data) { // a node of an earlier version stored the commit
		source, err := rt.config.Store.LoadGroup(r.ctx, convo)
		if err != nil {
			return getGroupInfoOutput{}, err
		}
		if info.Tree = source.Restore().TreeAt(info.Epoch); info.Tree == nil {
			return getGroupInfoOutput{}, persistence.ErrNoGroupInfo
		}
	}
	out := getGroupInfoOutput{ConvoID: convo, GroupInfo: info.Data, Epoch: info.Epoch, RatchetTree: info.Tree}
	return out, rt.inFlight.reserve(r, int64(len(info.Data)+len(info.Tree))*responseCopies)
}
