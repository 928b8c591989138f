package catbird

import "context"

// ReportMessage is the input of [Caller.ReportMessage].
type ReportMessage struct {
	ConvoID string `json:"convoId"`
	Seq     int64  `json:"seq"`
	// Content is the decrypted message, exactly as it was received.
	Content []byte `json:"content"`
	Reason  string `json:"reason,omitempty"`
}

// ReportMessage reveals a typed message to the operator, and returns the id of the report. It fails
// with InvalidReport unless the message's report tag proves the content.
func (a *Caller) ReportMessage(ctx context.Context, in ReportMessage) (id string, err error) {
	var out struct {
		ReportID string `json:"reportId"`
	}
	err = a.c.do(ctx, request{endpoint: "reportMessage", did: a.did, body: in, idempotent: true}, &out)
	return out.ReportID, err
}
