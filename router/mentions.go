package router

import (
	"slices"

	"catbird/conversation"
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
