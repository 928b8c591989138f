package router

import (
	"errors"
	"slices"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type deleteMessagesInput struct {
	ConvoID string   `json:"convoId" xrpc:"required"`
	Seqs    []int64  `json:"seqs" xrpc:"required"`
	Notify  []string `json:"notify"`
}

type deleteMessagesOutput struct{}

// deleteMessages turns messages into tombstones. It adds nothing to the log, so any node runs it on
// the database. The roles are read only if one of the messages is not the caller's.
func (rt *Router) deleteMessages(r *request, in *deleteMessagesInput) (deleteMessagesOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return deleteMessagesOutput{}, err
	}
	if len(in.Seqs) == 0 || len(in.Seqs) > conversation.MaxDeletions || slices.Min(in.Seqs) < 1 {
		return deleteMessagesOutput{}, conversation.NewError(conversation.InvalidRequest,
			"seqs: must have 1 to %d positive numbers", conversation.MaxDeletions)
	}
	if err := checkNotify(in.Notify); err != nil {
		return deleteMessagesOutput{}, err
	}
	defer rt.filesDeleted()
	defer rt.config.Quotas.Deleted(r.caller)
	d := persistence.Deletion{Convo: convo, Caller: r.caller, Seqs: slices.Compact(slices.Sorted(slices.Values(in.Seqs))), Mentioned: in.Notify}
	if err = rt.config.Store.DeleteMessages(r.ctx, d); !errors.Is(err, conversation.ErrNotAuthor) {
		return deleteMessagesOutput{}, err
	}
	if d.Admin, err = rt.moderates(r, convo); err != nil {
		return deleteMessagesOutput{}, err
	}
	if !d.Admin {
		return deleteMessagesOutput{}, conversation.ErrNotAuthor
	}
	return deleteMessagesOutput{}, rt.config.Store.DeleteMessages(r.ctx, d)
}

type tombstoneView struct {
	Seq       int64     `json:"seq"`
	Sender    string    `json:"sender"`
	Epoch     int64     `json:"epoch"`
	CreatedAt xrpc.Time `json:"createdAt"`
}

// splitTombstones separates the tombstones of a page from its messages. It reuses the memory of rows.
func splitTombstones(rows []persistence.Message) (messages []persistence.Message, deleted []tombstoneView) {
	messages = rows[:0]
	for _, m := range rows {
		if m.Deleted {
			deleted = append(deleted, tombstoneView{Seq: m.Seq, Sender: m.Sender, Epoch: m.Epoch, CreatedAt: viewTime(m.CreatedAt)})
		} else {
			messages = append(messages, m)
		}
	}
	return messages, deleted
}
