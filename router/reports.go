package router

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"

	"catbird/conversation"
	"catbird/internal/mimi"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type reportMessageInput struct {
	ConvoID string     `json:"convoId" xrpc:"required"`
	Seq     int64      `json:"seq" xrpc:"required"`
	Content xrpc.Bytes `json:"content" xrpc:"required"`
	Reason  string     `json:"reason"`
}

type reportMessageOutput struct {
	ReportID string `json:"reportId"`
}

func (in *reportMessageInput) validate() error {
	switch {
	case len(in.Content) == 0:
		return conversation.NewError(conversation.InvalidRequest, "content: must not be empty")
	case len(in.Content) > conversation.MaxMessage:
		return conversation.NewError(conversation.MessageTooLarge, "content: more than %d bytes", conversation.MaxMessage)
	case utf8.RuneCountInString(in.Reason) > conversation.MaxReportReason:
		return conversation.NewError(conversation.InvalidRequest, "reason: must have at most %d characters", conversation.MaxReportReason)
	}
	return nil
}

// reportMessage stores the content of a message for the operator, if the message's report tag proves it.
func (rt *Router) reportMessage(r *request, in *reportMessageInput) (reportMessageOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return reportMessageOutput{}, err
	}
	in.Reason = strings.TrimSpace(in.Reason)
	if err := in.validate(); err != nil {
		return reportMessageOutput{}, err
	}
	r.mayHaveWritten = false
	m, tag, err := rt.findReported(r, in.Seq)
	if err != nil {
		return reportMessageOutput{}, err
	}
	if err := checkProof(convo, m.Sender, tag, in.Content); err != nil {
		return reportMessageOutput{}, err
	}
	reporter := conversation.Account(r.caller)
	id := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %x", reporter, convo, m.Sender, tag)) // the same for a repetition of the message
	report := persistence.Report{
		ID: hex.EncodeToString(id[:8]), Reporter: reporter, Sender: conversation.Account(m.Sender),
		Convo: convo, Seq: m.Seq, SentAt: m.CreatedAt, Reason: in.Reason, Content: in.Content,
	}
	r.mayHaveWritten = true
	return reportMessageOutput{report.ID}, rt.config.Store.AddReport(r.ctx, report)
}

// findReported returns a message or a tombstone that the caller can read, and its report tag. The
// error is the same for an entry that does not exist and for one outside the caller's periods.
func (rt *Router) findReported(r *request, seq int64) (m persistence.Message, tag []byte, err error) {
	page, err := rt.config.Store.Messages(r.ctx, persistence.MessagesQuery{
		Convo: r.convo, Caller: r.caller, SinceSeq: new(max(seq, 1) - 1), Limit: 1, Tombstones: true,
	})
	if err != nil {
		return m, nil, err
	}
	if len(page.Messages) == 0 || page.Messages[0].Seq != seq {
		return m, nil, conversation.NewError(conversation.InvalidReport, "seq: you can read no such message, or its retention has ended")
	}
	m = page.Messages[0]
	if m.Deleted {
		tag, err = rt.config.Store.ReportTag(r.ctx, r.convo, m.ID)
		return m, tag, err
	}
	tag, _ = conversation.ReportTag(m.Ciphertext)
	return m, tag, rt.inFlight.reserve(r, int64(len(m.Ciphertext)))
}

// checkProof returns InvalidReport unless sender has committed to content. Anyone can copy a tag
// into another message, so the content must not name another sender or conversation.
func checkProof(convo, sender string, tag, content []byte) error {
	if len(tag) == 0 {
		return conversation.NewError(conversation.InvalidReport, "seq: the message has no report tag, so its content cannot be proved")
	}
	if !hmac.Equal(tag, mimi.Tag(content)) {
		return conversation.NewError(conversation.InvalidReport, "content: is not the content of this message")
	}
	if c, _ := mimi.Decode(content); !c.IsFrom(sender, convo) && !c.IsFrom(conversation.Account(sender), convo) {
		return conversation.NewError(conversation.InvalidReport, "content: names another sender or conversation than the message has")
	}
	return nil
}
