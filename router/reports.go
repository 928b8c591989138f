package router

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"catbird/conversation"
	"catbird/internal/mimi"
	"catbird/persistence"
	"catbird/router/moderation"
	"catbird/router/xrpc"
)

type reportMessageInput struct {
	ConvoID string            `json:"convoId" xrpc:"required"`
	Seq     int64             `json:"seq" xrpc:"required"`
	Content xrpc.Bytes        `json:"content" xrpc:"required"`
	Reason  string            `json:"reason"`
	Sender  string            `json:"sender"`
	Untyped bool              `json:"untyped"`
	Earlier []reportedVersion `json:"earlier"`
}

type reportedVersion struct {
	ConvoID string     `json:"convoId" xrpc:"required"`
	Seq     int64      `json:"seq" xrpc:"required"`
	Content xrpc.Bytes `json:"content" xrpc:"required"`
	Untyped bool       `json:"untyped"`
}

type reportMessageOutput struct {
	ReportID string `json:"reportId"`
	// Proven is always set. Without it, a client of release 0.6 reports each version again.
	Proven *bool `json:"proven,omitempty"`
}

// versions validates the request, and returns its versions of the message, newest first.
func (in *reportMessageInput) versions() ([]reportedVersion, error) {
	all, size := append([]reportedVersion{{in.ConvoID, in.Seq, in.Content, in.Untyped}}, in.Earlier...), 0
	for i, v := range all {
		var err error
		if all[i].ConvoID, err = conversation.ParseConvoID(v.ConvoID); err != nil {
			return nil, err
		}
		if size += len(v.Content); len(v.Content) == 0 && in.Sender == "" {
			return nil, conversation.NewError(conversation.InvalidRequest, "content: must not be empty")
		}
	}
	switch {
	case len(all) > conversation.MaxReportVersions:
		return nil, conversation.NewError(conversation.InvalidRequest, "earlier: must have fewer than %d versions", conversation.MaxReportVersions)
	case size > conversation.MaxMessage:
		return nil, conversation.NewError(conversation.MessageTooLarge, "content: more than %d bytes", conversation.MaxMessage)
	case utf8.RuneCountInString(in.Reason) > conversation.MaxReportReason:
		return nil, conversation.NewError(conversation.InvalidRequest, "reason: must have at most %d characters", conversation.MaxReportReason)
	case in.Sender != "" && !conversation.IsValidDID(in.Sender):
		return nil, conversation.NewError(conversation.InvalidRequest, "sender: is not a DID")
	}
	return all, nil
}

// reportMessage stores the versions of a message for the operator. If the request names the sender, a
// version that its report tag does not prove is marked as unproven. Otherwise it is refused.
func (rt *Router) reportMessage(r *request, in *reportMessageInput) (out reportMessageOutput, err error) {
	if _, err := r.setConvo(in.ConvoID); err != nil {
		return out, err
	}
	in.Reason = strings.TrimSpace(in.Reason)
	versions, err := in.versions()
	if err != nil {
		return out, err
	}
	r.mayHaveWritten = false
	sender, evidence := in.Sender, make([]moderation.Evidence, len(versions))
	for i, v := range versions {
		evidence[i], sender, err = rt.examine(r, v, sender)
		// If the request names the sender, a version may be in a conversation that the caller can no longer read. That
		// holds for the earlier versions, and for the newest version only if its seq is 0, which names no entry.
		excused := conversation.CodeOf(err) == conversation.InvalidReport || (i > 0 || v.Seq == 0) && isInaccessible(err)
		if err != nil && (in.Sender == "" || !excused) {
			return out, err
		}
	}
	reporter := conversation.Account(r.caller)
	report, err := moderation.WithEvidence(persistence.Report{
		ID: reportID(reporter, sender, evidence), Reporter: reporter, Sender: conversation.Account(sender), Reason: in.Reason,
	}, evidence)
	if err != nil {
		return out, err
	}
	r.mayHaveWritten = true
	return reportMessageOutput{report.ID, new(!report.Unproven)}, rt.config.Store.AddReport(r.ctx, report)
}

func isInaccessible(err error) bool {
	return slices.Contains([]conversation.Code{conversation.NotMember, conversation.ConvoNotFound, conversation.NotAccepted}, conversation.CodeOf(err))
}

// reportID derives the id of a report from its reporter and its evidence. The seq of a proved version is left out, so a
// message that was sent twice with the same content results in only one report.
func reportID(reporter, sender string, versions []moderation.Evidence) string {
	var b []byte
	for _, v := range versions {
		b = fmt.Appendf(b, "%q %q %q %x", reporter, v.Convo, sender, mimi.Tag(v.Content))
		if v.Unproven {
			b = fmt.Appendf(b, " unproven %d", v.Seq)
		}
	}
	id := sha256.Sum256(b)
	return hex.EncodeToString(id[:8])
}

// examine compares a reported version with the log, and returns it as evidence, together with its sender. If sender is
// empty, it takes the sender from the log. If examine returns an error, the evidence is marked as unproven.
func (rt *Router) examine(r *request, v reportedVersion, sender string) (moderation.Evidence, string, error) {
	e := moderation.Evidence{Convo: v.ConvoID, Seq: v.Seq, Content: v.Content, Untyped: v.Untyped, Unproven: true}
	m, tag, err := rt.findReported(r, v.ConvoID, v.Seq)
	if err != nil {
		return e, sender, err
	}
	if sender = cmp.Or(sender, m.Sender); conversation.Account(m.Sender) != conversation.Account(sender) {
		return e, sender, conversation.NewError(conversation.InvalidReport, "earlier: a version has another sender")
	}
	e.SentAt = m.CreatedAt
	if err := checkProof(v.ConvoID, m.Sender, tag, v.Content); err != nil {
		return e, sender, err
	}
	e.Unproven, e.Untyped = false, false
	return e, sender, nil
}

// findReported returns a message or a tombstone that the caller can read, and its report tag. The
// error is the same for an entry that does not exist and for one outside the caller's periods.
func (rt *Router) findReported(r *request, convo string, seq int64) (m persistence.Message, tag []byte, err error) {
	page, err := rt.config.Store.Messages(r.ctx, persistence.MessagesQuery{
		Convo: convo, Caller: r.caller, SinceSeq: new(max(seq, 1) - 1), Limit: 1, Tombstones: true,
	})
	if err != nil {
		return m, nil, err
	}
	if len(page.Messages) == 0 || page.Messages[0].Seq != seq {
		return m, nil, conversation.NewError(conversation.InvalidReport, "seq: you can read no such message, or its retention has ended")
	}
	m = page.Messages[0]
	if m.Deleted {
		tag, err = rt.config.Store.ReportTag(r.ctx, convo, m.ID)
		return m, tag, err
	}
	tag, _ = conversation.ReportTag(m.Ciphertext)
	return m, tag, rt.inFlight.reserve(r, int64(len(m.Ciphertext)))
}

// checkProof returns InvalidReport unless tag proves that sender has sent content. Anyone can copy a tag into another
// message, so the content must not name another sender or conversation.
func checkProof(convo, sender string, tag, content []byte) error {
	if len(tag) == 0 {
		return conversation.NewError(conversation.InvalidReport, "seq: the message has no report tag, so its content cannot be proved")
	}
	if len(content) == 0 || !hmac.Equal(tag, mimi.Tag(content)) {
		return conversation.NewError(conversation.InvalidReport, "content: is not the content of this message")
	}
	if c, _ := mimi.Decode(content); !c.IsFrom(sender, convo) && !c.IsFrom(conversation.Account(sender), convo) {
		return conversation.NewError(conversation.InvalidReport, "content: names another sender or conversation than the message has")
	}
	return nil
}
