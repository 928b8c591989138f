package router

import (
	"catbird/conversation"
	"catbird/persistence"
)

// publicStateCost is as many requests as getPublicState counts for, because it replays commits. A higher one would
// delay a new device, which may call it for each conversation.
const publicStateCost = 10

type getPublicStateInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
	Epoch   int64  `json:"epoch" xrpc:"required"`
}

// getPublicStateOutput has its fields in base64.
type getPublicStateOutput struct {
	GroupContext    []byte `json:"groupContext"`
	RatchetTree     []byte `json:"ratchetTree"`
	ConfirmationTag []byte `json:"confirmationTag"`
}

// getPublicState returns the state in which a new device starts to verify the commits since its bookmark.
func (rt *Router) getPublicState(r *request, in *getPublicStateInput) (out getPublicStateOutput, err error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return out, err
	}
	if in.Epoch < 0 {
		return out, conversation.NewError(conversation.InvalidRequest, "epoch: must not be negative")
	}
	// Whoever may read the commit that started an epoch has had its state.
	page, err := rt.config.Store.Commits(r.ctx, persistence.CommitsQuery{Convo: convo, Caller: r.caller, From: in.Epoch, To: &in.Epoch, Limit: 1})
	if err != nil {
		return out, err
	}
	if len(page.Commits) == 0 {
		return out, conversation.ErrNoPublicState
	}
	past, err := rt.config.Store.PastGroup(r.ctx, convo, in.Epoch, page.Commits[0].Seq)
	if err != nil {
		return out, err
	}
	size := len(past.Info) + len(past.Tree)
	for _, message := range past.Later {
		size += len(message)
	}
	if err := rt.inFlight.reserve(r, int64(size)*responseCopies); err != nil {
		return out, err
	}
	g, err := past.At(in.Epoch)
	if err != nil {
		return out, err
	}
	return getPublicStateOutput{g.EncodedContext(), g.Tree(), g.ConfirmationTag()}, nil
}
