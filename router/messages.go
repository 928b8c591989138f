package router

import (
	"fmt"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type sendMessageInput struct {
	ConvoID        string     `json:"convoId" xrpc:"required"`
	Ciphertext     xrpc.Bytes `json:"ciphertext" xrpc:"required"`
	Epoch          int64      `json:"epoch" xrpc:"required"`
	SenderDID      string     `json:"senderDid"`
	MsgID          string     `json:"msgId"`
	IdempotencyKey string     `json:"idempotencyKey"`
	EmbedType      string     `json:"embedType"`
	EmbedURI       string     `json:"embedUri"`
	Silent         bool       `json:"silent"`
	ExpiresIn      *int64     `json:"expiresIn"`
	Attachments    []string   `json:"attachments"`
	Notify         []string   `json:"notify"`
	Edits          int64      `json:"edits"`
}

type sendMessageOutput struct {
	MessageID  string    `json:"messageId"`
	ReceivedAt xrpc.Time `json:"receivedAt"`
	Seq        int64     `json:"seq"`
	Epoch      int64     `json:"epoch"`
}

// sendMessage stores an application message or a proposal.
func (rt *Router) sendMessage(r *request, in *sendMessageInput) (sendMessageOutput, error) {
	if in.SenderDID != "" && in.SenderDID != r.caller {
		return sendMessageOutput{}, conversation.NewError(conversation.InvalidRequest, "senderDid: must be the caller")
	}
	if conversation.IsProposal(in.Ciphertext) {
		if err := rt.recheckToken(r); err != nil {
			return sendMessageOutput{}, err
		}
	}
	if err := checkNotify(in.Notify); err != nil {
		return sendMessageOutput{}, err
	}
	if in.Edits < 0 {
		return sendMessageOutput{}, conversation.NewError(conversation.InvalidRequest, "edits: must not be negative")
	}
	var expiresIn int64
	if in.ExpiresIn != nil {
		if expiresIn = *in.ExpiresIn; expiresIn < 1 {
			return sendMessageOutput{}, conversation.NewError(conversation.InvalidRequest, "expiresIn: must be at least 1")
		}
	}
	key := in.IdempotencyKey
	if key == "" {
		key = in.MsgID
	}
	send := conversation.Send{
		Ciphertext: in.Ciphertext, Epoch: in.Epoch, ClientID: in.MsgID, EmbedType: in.EmbedType, EmbedURI: in.EmbedURI,
		Silent: in.Silent, ExpiresIn: expiresIn, Attachments: in.Attachments,
	}
	if err := rt.confirmAttachments(r, &send); err != nil {
		return sendMessageOutput{}, err
	}
	result, err := rt.change(r, in.ConvoID, key, send)
	if err == nil {
		rt.reportMentions(in, result.Seq)
		err = rt.reportEdit(r, in)
	}
	return sendMessageOutput{
		MessageID: result.ID, ReceivedAt: viewTime(result.At), Seq: result.Seq, Epoch: result.Epoch,
	}, err
}

type getMessagesInput struct {
	ConvoID      string `json:"convoId" xrpc:"required"`
	Limit        *int64 `json:"limit"`
	SinceSeq     *int64 `json:"sinceSeq"`
	SinceMessage string `json:"sinceMessage"`
	Cursor       string `json:"cursor"`   // from the previous page; equivalent to SinceMessage
	MarkRead     *bool  `json:"markRead"` // defaults to true
	// Deleted requests tombstones. Clients that ignore them would not get past a page without messages.
	Deleted bool `json:"deleted"`
	// Preview lets the invitee of a direct conversation read before it answers.
	Preview bool `json:"preview"`
	// WithConvo saves a notification the request for getConvos.
	WithConvo bool `json:"withConvo"`
}

type getMessagesOutput struct {
	Messages []messageView   `json:"messages"`
	LastSeq  int64           `json:"lastSeq"`
	Cursor   string          `json:"cursor,omitempty"`
	Periods  []periodView    `json:"periods,omitempty"`
	Deleted  []tombstoneView `json:"deleted,omitempty"`
	Convo    *convoView      `json:"convo,omitempty"`
}

type periodView struct {
	FromSeq int64  `json:"fromSeq"`
	ToSeq   *int64 `json:"toSeq,omitempty"`
}

// viewPeriods omits periods that ended before the log had an entry.
func viewPeriods(periods []persistence.Period) (out []periodView) {
	for _, p := range periods {
		switch from := max(p.From, 1); {
		case p.Open:
			out = append(out, periodView{FromSeq: from})
		case p.To >= from:
			out = append(out, periodView{FromSeq: from, ToSeq: &p.To})
		}
	}
	return out
}

// getMessages returns a page of the log and marks the conversation as read, unless markRead is
// false. If marking fails, the whole request fails, so that the client retries and the unread count
// becomes correct.
func (rt *Router) getMessages(r *request, in *getMessagesInput) (getMessagesOutput, error) {
	q, err := in.query(r)
	if err != nil {
		return getMessagesOutput{}, err
	}
	rt.config.Dispatcher.CountPath(r.ctx, conversation.OpGetMessages, q.Convo)
	var listed getConvosOutput
	if in.WithConvo { // first, so that it names no entry beyond the page's lastSeq
		if listed, err = rt.getConvos(r, &getConvosInput{ConvoID: q.Convo, Members: new(false)}); err != nil {
			return getMessagesOutput{}, err
		}
	}
	page, err := rt.config.Store.Messages(r.ctx, q)
	if err != nil {
		return getMessagesOutput{}, err
	}
	if err := rt.inFlight.reserve(r, responseSize(page.Messages)); err != nil {
		return getMessagesOutput{}, err
	}
	rt.inFlight.endRead(r)
	if page.Unread && !in.Preview && (in.MarkRead == nil || *in.MarkRead) {
		_, err := rt.config.Store.MarkRead(r.ctx, q.Convo, r.caller, page.LastSeq)
		if err != nil && conversation.CodeOf(err) != conversation.NotMember { // the caller may have left meanwhile
			return getMessagesOutput{}, fmt.Errorf("reset the unread count: %w", err)
		}
	}
	out := viewPage(q.Convo, page)
	if len(listed.Conversations) > 0 {
		out.Convo = &listed.Conversations[0]
	}
	return out, nil
}

// viewPage converts a page of the log, whose messages it overwrites.
func viewPage(convo string, page persistence.MessagesPage) getMessagesOutput {
	out := getMessagesOutput{LastSeq: page.LastSeq, Periods: viewPeriods(page.Periods)}
	if n := len(page.Messages); n > 0 && page.More {
		out.Cursor = page.Messages[n-1].ID
	}
	messages, deleted := splitTombstones(page.Messages)
	out.Messages, out.Deleted = viewMessages(convo, messages), deleted
	return out
}

func (in *getMessagesInput) query(r *request) (persistence.MessagesQuery, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return persistence.MessagesQuery{}, err
	}
	limit, err := pageLimit(in.Limit)
	if err != nil {
		return persistence.MessagesQuery{}, err
	}
	starts := 0
	for _, given := range []bool{in.SinceSeq != nil, in.SinceMessage != "", in.Cursor != ""} {
		if given {
			starts++
		}
	}
	switch {
	case starts > 1:
		return persistence.MessagesQuery{}, conversation.NewError(conversation.InvalidRequest,
			"sinceSeq: use only one of sinceSeq, sinceMessage and cursor")
	case in.SinceSeq != nil && *in.SinceSeq < 0:
		return persistence.MessagesQuery{}, conversation.NewError(conversation.InvalidRequest, "sinceSeq: must not be negative")
	}
	return persistence.MessagesQuery{
		Convo: convo, Caller: r.caller, Limit: limit, SinceSeq: in.SinceSeq, SinceID: in.SinceMessage + in.Cursor, Tombstones: in.Deleted,
		Preview: in.Preview,
	}, nil
}

type updateReadInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
	Seq     int64  `json:"seq" xrpc:"required"`
}

type updateReadOutput struct{}

// updateRead marks the messages up to a sequence number as read. Like getMessages, it
// changes only the caller's row and does not wait for changes of the conversation.
func (rt *Router) updateRead(r *request, in *updateReadInput) (updateReadOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return updateReadOutput{}, err
	}
	if in.Seq < 0 {
		return updateReadOutput{}, conversation.NewError(conversation.InvalidRequest, "seq: must not be negative")
	}
	_, err = rt.config.Store.MarkRead(r.ctx, convo, r.caller, in.Seq)
	return updateReadOutput{}, err
}

type getEpochInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

type getEpochOutput struct {
	ConvoID      string `json:"convoId"`
	CurrentEpoch int64  `json:"currentEpoch"`
}

// getEpoch returns the current epoch of a conversation.
func (rt *Router) getEpoch(r *request, in *getEpochInput) (getEpochOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return getEpochOutput{}, err
	}
	epoch, err := rt.config.Dispatcher.Epoch(r.ctx, convo, r.caller)
	return getEpochOutput{ConvoID: convo, CurrentEpoch: epoch}, err
}
