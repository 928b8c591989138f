package router

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

// purgedWindows is how many windows of the log one call of deleteMessages searches for an author's messages.
const purgedWindows = 10

type deleteMessagesInput struct {
	ConvoID  string     `json:"convoId" xrpc:"required"`
	Seqs     []int64    `json:"seqs"`
	Notify   []string   `json:"notify"`
	Author   string     `json:"author"`
	Until    *xrpc.Time `json:"until"`
	SinceSeq int64      `json:"sinceSeq"`
}

type deleteMessagesOutput struct {
	SinceSeq int64 `json:"sinceSeq,omitempty"`
}

// deleteMessages turns messages into tombstones. It adds nothing to the log, so any node runs it on
// the database. The roles are read only if one of the messages is not the caller's.
func (rt *Router) deleteMessages(r *request, in *deleteMessagesInput) (deleteMessagesOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return deleteMessagesOutput{}, err
	}
	if in.Author != "" {
		return rt.deleteMessagesOf(r, convo, in)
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

// deleteMessagesOf deletes what a member or a former member has sent up to a time, including the messages that the
// caller cannot read. The log has no index by sender, so a long one takes several calls.
func (rt *Router) deleteMessagesOf(r *request, convo string, in *deleteMessagesInput) (out deleteMessagesOutput, err error) {
	if in.Until == nil || len(in.Seqs) > 0 || in.SinceSeq < 0 {
		return out, conversation.NewError(conversation.InvalidRequest, "author: needs until, and takes neither seqs nor a negative sinceSeq")
	}
	if !conversation.IsValidDID(conversation.Account(in.Author)) {
		return out, conversation.NewError(conversation.InvalidRequest, "author: is not a DID")
	}
	if admin, err := rt.moderates(r, convo); !admin {
		return out, cmp.Or[error](err, conversation.ErrNotAuthor)
	}
	view, err := rt.config.Store.Convo(r.ctx, convo, r.caller)
	if err != nil {
		return out, err
	}
	defer rt.filesDeleted()
	defer rt.config.Quotas.Deleted(in.Author)
	// Clients see times in whole milliseconds.
	d := persistence.Deletion{Convo: convo, Caller: r.caller, Admin: true, Before: in.Until.Truncate(time.Millisecond).Add(time.Millisecond)}
	for n, done := 0, in.SinceSeq; done < view.LastSeq; n, done = n+1, done+persistence.SentWindow {
		if n == purgedWindows {
			return deleteMessagesOutput{SinceSeq: done}, nil
		}
		d.Sent = persistence.SentRange{Convo: convo, Sender: in.Author, From: done + 1, To: done + 1 + persistence.SentWindow}
		if err := rt.config.Store.DeleteMessages(r.ctx, d); err != nil {
			return out, err
		}
	}
	return out, nil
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
