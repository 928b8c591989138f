package router

import (
	"fmt"
	"slices"

	"catbird/conversation"
	"catbird/persistence"
)

const maxNotify = 20

// checkNotify names no DID in its error, which may be logged.
func checkNotify(dids []string) error {
	if len(dids) > maxNotify || slices.ContainsFunc(dids, func(did string) bool { return !conversation.IsValidDID(did) }) {
		return conversation.NewError(conversation.InvalidRequest, "notify: must be at most %d DIDs", maxNotify)
	}
	return nil
}

// reportMentions runs on the node that has received the request, so the list reaches neither the owner nor the store.
func (rt *Router) reportMentions(in *sendMessageInput, seq int64) {
	if len(in.Notify) == 0 || in.Silent || rt.config.Mentioned == nil {
		return
	}
	if convo, err := conversation.ParseConvoID(in.ConvoID); err == nil {
		rt.config.Mentioned(convo, seq, in.Notify)
	}
}

// reportEdit has the notifications replaced that may show the old text of an edited message. The edit is stored by then,
// so a refusal is ignored, and a failure makes the client repeat the request.
func (rt *Router) reportEdit(r *request, in *sendMessageInput) error {
	if in.Edits == 0 {
		return nil
	}
	convo, err := conversation.ParseConvoID(in.ConvoID)
	if err == nil {
		err = rt.config.Store.DeleteMessages(r.ctx, persistence.Deletion{Convo: convo, Caller: r.caller, Seqs: []int64{in.Edits}, Mentioned: in.Notify, Edited: true})
	}
	if err == nil || conversation.CodeOf(err) != "" {
		return nil
	}
	return fmt.Errorf("%w: %s", persistence.ErrOutcomeUnknown, err.Error())
}
