package catbird

import (
	"context"
	"slices"
)

// ReportMessage is the input of [Caller.ReportMessage].
type ReportMessage struct {
	ConvoID string `json:"convoId"`
	Seq     int64  `json:"seq"`
	// Content is the decrypted message, exactly as it was received.
	Content []byte `json:"content"`
	Reason  string `json:"reason,omitempty"`
	// Sender is the account that sent the message. If Sender is set, the server marks a version that it cannot prove as
	// unproven, instead of refusing the report. The content of such a version may be empty.
	Sender string `json:"sender,omitempty"`
	// Untyped means that Content is text, and not a typed message.
	Untyped bool `json:"untyped,omitempty"`
	// Earlier are the other versions of an edited message, newest first.
	Earlier []ReportedVersion `json:"earlier,omitempty"`
}

// ReportedVersion is an earlier version of a reported message. Its fields are those of [ReportMessage].
type ReportedVersion struct {
	ConvoID string `json:"convoId"`
	Seq     int64  `json:"seq"`
	Content []byte `json:"content"`
	Untyped bool   `json:"untyped,omitempty"`
}

// ReportMessage reveals a message to the operator, and returns the id of the report. Without
// Sender, it fails with InvalidReport unless report tags prove all versions.
func (a *Caller) ReportMessage(ctx context.Context, in ReportMessage) (id string, err error) {
	if in.Content == nil { // the server would treat null as a missing field
		in.Content = []byte{}
	}
	in.Earlier = slices.Clone(in.Earlier)
	for i, v := range in.Earlier {
		if v.Content == nil {
			in.Earlier[i].Content = []byte{}
		}
	}
	var out struct {
		ReportID string `json:"reportId"`
	}
	err = a.c.do(ctx, request{endpoint: "reportMessage", did: a.did, body: in, idempotent: true}, &out)
	return out.ReportID, err
}
