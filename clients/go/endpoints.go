package catbird

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// change sends a change, which is idempotent if it has an idempotency key.
func (a *Caller) change(ctx context.Context, endpoint, convo string, in any, key string, expectedEpoch *int64, out any) error {
	return a.c.do(ctx, request{
		endpoint: endpoint, did: a.did, convo: convo, body: in, idempotent: key != "", expectedEpoch: expectedEpoch,
	}, out)
}

func (a *Caller) query(ctx context.Context, endpoint string, q url.Values, out any) error {
	return a.c.do(ctx, request{endpoint: endpoint, did: a.did, convo: q.Get("convoId"), query: q, idempotent: true}, out)
}

// CreateConvo creates a conversation.
func (a *Caller) CreateConvo(ctx context.Context, in CreateConvo) (out Convo, err error) {
	err = a.change(ctx, "createConvo", in.GroupID, in, in.IdempotencyKey, nil, &out)
	return out, err
}

// AddMembers adds members to a conversation.
func (a *Caller) AddMembers(ctx context.Context, in AddMembers) (out ChangeResult, err error) {
	err = a.change(ctx, "addMembers", in.ConvoID, in, in.IdempotencyKey, in.ExpectedEpoch, &out)
	return out, err
}

// LeaveConvo removes the caller or another member from a conversation.
func (a *Caller) LeaveConvo(ctx context.Context, in LeaveConvo) (out ChangeResult, err error) {
	err = a.change(ctx, "leaveConvo", in.ConvoID, in, in.IdempotencyKey, in.ExpectedEpoch, &out)
	return out, err
}

// Commit stores an MLS commit that neither adds nor removes members.
func (a *Caller) Commit(ctx context.Context, in SubmitCommit) (out ChangeResult, err error) {
	err = a.change(ctx, "commit", in.ConvoID, in, in.IdempotencyKey, in.ExpectedEpoch, &out)
	return out, err
}

// AcceptConvo accepts an invitation to a conversation. The caller receives no message events or
// push notifications for a conversation until it accepts or sends a message there.
func (a *Caller) AcceptConvo(ctx context.Context, convoID string) error {
	return a.c.do(ctx, request{endpoint: "acceptConvo", did: a.did, body: map[string]string{"convoId": convoID}, idempotent: true}, nil)
}

// ReplaceConvo makes a conversation read-only and links it to a successor that the caller has
// created. If the conversation already has another successor, the error is ConvoReplaced.
func (a *Caller) ReplaceConvo(ctx context.Context, convoID, newConvoID string) error {
	in := map[string]string{"convoId": convoID, "newConvoId": newConvoID, "idempotencyKey": newConvoID}
	return a.change(ctx, "replaceConvo", convoID, in, newConvoID, nil, nil)
}

// SendMessage stores a message.
func (a *Caller) SendMessage(ctx context.Context, in SendMessage) (out SendResult, err error) {
	key := in.IdempotencyKey + in.MsgID
	// This produces the same JSON as in itself, but avoids Bytes.MarshalJSON, whose output
	// the encoder would validate and copy.
	type ciphertext struct {
		Bytes []byte `json:"$bytes"`
	}
	body := struct {
		SendMessage
		Ciphertext ciphertext `json:"ciphertext"`
	}{in, ciphertext{in.Ciphertext}}
	err = a.change(ctx, "sendMessage", in.ConvoID, body, key, &in.Epoch, &out)
	return out, err
}

// SendEphemeral sends a payload of at most 4 KiB to connected members. It is not
// stored.
func (a *Caller) SendEphemeral(ctx context.Context, convoID string, payload []byte) error {
	in := struct {
		ConvoID string `json:"convoId"`
		Payload Bytes  `json:"payload"`
	}{convoID, payload}
	return a.c.do(ctx, request{endpoint: "sendEphemeral", did: a.did, convo: convoID, body: in}, nil)
}

// GetMessages returns a page of a conversation's log, and marks the conversation as read unless
// in.KeepUnread is set.
func (a *Caller) GetMessages(ctx context.Context, in GetMessages) (out Messages, err error) {
	q := url.Values{"convoId": {in.ConvoID}}
	setInt(q, "limit", in.Limit)
	if in.SinceSeq != nil {
		q.Set("sinceSeq", strconv.FormatInt(*in.SinceSeq, 10))
	}
	if in.SinceMessage != "" {
		q.Set("sinceMessage", in.SinceMessage)
	}
	if in.Deleted {
		q.Set("deleted", "true")
	}
	if in.Preview {
		q.Set("preview", "true")
	}
	if in.WithConvo {
		q.Set("withConvo", "true")
	}
	if in.KeepUnread {
		q.Set("markRead", "false")
	}
	err = a.query(ctx, "getMessages", q, &out)
	return out, err
}

// UpdateRead marks a conversation's messages up to seq as read. It never marks messages as
// unread.
func (a *Caller) UpdateRead(ctx context.Context, convoID string, seq int64) error {
	in := struct {
		ConvoID string `json:"convoId"`
		Seq     int64  `json:"seq"`
	}{convoID, seq}
	return a.c.do(ctx, request{endpoint: "updateRead", did: a.did, body: in, idempotent: true}, nil)
}

// GetEpoch returns the current epoch of a conversation.
func (a *Caller) GetEpoch(ctx context.Context, convoID string) (int64, error) {
	var out struct {
		CurrentEpoch int64 `json:"currentEpoch"`
	}
	err := a.query(ctx, "getEpoch", url.Values{"convoId": {convoID}}, &out)
	return out.CurrentEpoch, err
}

// GetCommits returns the commits that led to the epochs between from and to, both included.
// If to is nil, the range ends with the current epoch.
func (a *Caller) GetCommits(ctx context.Context, convoID string, from int64, to *int64) (out Commits, err error) {
	q := url.Values{"convoId": {convoID}, "fromEpoch": {strconv.FormatInt(from, 10)}}
	if to != nil {
		q.Set("toEpoch", strconv.FormatInt(*to, 10))
	}
	err = a.query(ctx, "getCommits", q, &out)
	return out, err
}

// GetConvos returns a page of the caller's conversations, most recently active first. A limit of 0
// selects the server's default, and an empty cursor the first page.
func (a *Caller) GetConvos(ctx context.Context, limit int, cursor string) (out Convos, err error) {
	return a.getConvos(ctx, url.Values{}, limit, cursor)
}

// GetConvosWithoutMembers is like GetConvos, but much faster, because it leaves out the
// members of the conversations.
func (a *Caller) GetConvosWithoutMembers(ctx context.Context, limit int, cursor string) (out Convos, err error) {
	return a.getConvos(ctx, url.Values{"members": {"false"}}, limit, cursor)
}

// GetInvitations is like GetConvos, for the conversations that the caller has not accepted.
func (a *Caller) GetInvitations(ctx context.Context, limit int, cursor string) (out Convos, err error) {
	return a.getConvos(ctx, url.Values{"accepted": {"false"}}, limit, cursor)
}

// GetConvo returns one conversation. found is false if the caller is not a member of it.
func (a *Caller) GetConvo(ctx context.Context, convoID string) (convo Convo, found bool, err error) {
	if convoID == "" { // the server would list all conversations
		return Convo{}, false, nil
	}
	page, err := a.getConvos(ctx, url.Values{"convoId": {convoID}}, 0, "")
	i := slices.IndexFunc(page.Conversations, func(c Convo) bool { return strings.EqualFold(c.ID, convoID) })
	if err != nil || i < 0 {
		return Convo{}, false, err
	}
	return page.Conversations[i], true, nil
}

func (a *Caller) getConvos(ctx context.Context, q url.Values, limit int, cursor string) (out Convos, err error) {
	setInt(q, "limit", limit)
	if cursor != "" {
		q.Set("cursor", cursor)
	}
	err = a.query(ctx, "getConvos", q, &out)
	return out, err
}

// GetWelcome returns the newest Welcome message for the caller.
func (a *Caller) GetWelcome(ctx context.Context, convoID string) (out Welcome, err error) {
	err = a.query(ctx, "getWelcome", a.withDevice(url.Values{"convoId": {convoID}}), &out)
	return out, err
}

// GetWelcomeAfter returns this device's oldest unconfirmed Welcome message with a seq above
// afterSeq, from any period of membership. An afterSeq of -1 includes all.
func (a *Caller) GetWelcomeAfter(ctx context.Context, convoID string, afterSeq int64) (out Welcome, err error) {
	err = a.query(ctx, "getWelcome", a.withDevice(url.Values{"convoId": {convoID}, "afterSeq": {strconv.FormatInt(afterSeq, 10)}}), &out)
	return out, err
}

// ConfirmWelcome reports whether the caller could join with its Welcome message. Retries are
// safe without an idempotency key.
func (a *Caller) ConfirmWelcome(ctx context.Context, in ConfirmWelcome) (confirmed bool, err error) {
	var out struct {
		Confirmed bool `json:"confirmed"`
	}
	body := struct {
		ConfirmWelcome
		Device
	}{in, a.c.device()}
	err = a.c.do(ctx, request{endpoint: "confirmWelcome", did: a.did, body: body, idempotent: true}, &out)
	return out.Confirmed, err
}

// PublishKeyPackage publishes a key package for the default device, whose id is "". Retries are
// safe without an idempotency key.
func (a *Caller) PublishKeyPackage(ctx context.Context, in PublishKeyPackage) error {
	return a.c.do(ctx, request{endpoint: "publishKeyPackage", did: a.did, body: in, idempotent: true}, nil)
}

// GetKeyPackages returns one key package for each device of the accounts in dids. If suite is "",
// it returns one per device and cipher suite.
func (a *Caller) GetKeyPackages(ctx context.Context, dids []string, suite string) (out KeyPackages, err error) {
	q := url.Values{"dids": dids}
	if suite != "" {
		q.Set("cipherSuite", suite)
	}
	err = a.query(ctx, "getKeyPackages", q, &out)
	return out, err
}

func setInt(q url.Values, name string, v int) {
	if v != 0 {
		q.Set(name, strconv.Itoa(v))
	}
}
