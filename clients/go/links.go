package catbird

import (
	"context"
	"encoding/json"
	"net/url"
	"time"
)

// Link is an invitation link, with which other accounts can ask to join a group. LinkKey is a public Ed25519 key.
type Link struct {
	ConvoID   string    `json:"convoId"`
	LinkKey   Bytes     `json:"linkKey"`
	Record    Bytes     `json:"record"`
	ExpiresAt time.Time `json:"expiresAt"`
	// Requests are the join requests that wait for an answer. Only [Caller.GetLinks] sets this field.
	Requests []WaitingRequest `json:"requests,omitempty"`
	// Creator is set if another admin created the link. Full is true if the link accepts no more join requests.
	Creator string `json:"creator,omitempty"`
	Full    bool   `json:"full,omitempty"`
}

// WaitingRequest is the request of another account to join by a link.
type WaitingRequest struct {
	DID       string    `json:"did"`
	Signature Bytes     `json:"signature"`
	CreatedAt time.Time `json:"createdAt"`
	// WasMember is true if the account has left the group, or was removed.
	WasMember bool `json:"wasMember,omitempty"`
	// WasRemoved is true if another account has ended that membership.
	WasRemoved bool `json:"wasRemoved,omitempty"`
}

// OwnRequest is a request to join a group that the caller's account has made.
type OwnRequest struct {
	Creator   string    `json:"creator"`
	LinkKey   Bytes     `json:"linkKey"`
	CreatedAt time.Time `json:"createdAt"`
}

// Links is the result of [Caller.GetLinks].
type Links struct {
	Links []Link       `json:"links"`
	Asked []OwnRequest `json:"asked"`
	// Shared are the links that other admins have created and shared with the account, by listing it in the link's
	// record.
	Shared []Link `json:"shared,omitempty"`
}

// JoinRequest names a link. Signature is the link key's signature of the caller's account; see docs/api.md.
type JoinRequest struct {
	Creator   string `json:"creator"`
	LinkKey   Bytes  `json:"linkKey"`
	Signature Bytes  `json:"signature"`
}

// JoinResult is the result of [Caller.RequestToJoin]. ConvoID is set if the account is already a member or an invitee.
type JoinResult struct {
	Member  bool   `json:"member"`
	ConvoID string `json:"convoId"`
}

// PutLink stores an invitation link to a protected group. The account must have the permission to add members.
func (a *Caller) PutLink(ctx context.Context, l Link) error {
	l.Requests, l.Creator, l.Full = nil, "", false
	return a.c.do(ctx, request{endpoint: "putLink", did: a.did, body: l, idempotent: true}, nil)
}

// DeleteLink deletes a link with its requests, if it exists.
func (a *Caller) DeleteLink(ctx context.Context, linkKey []byte) error {
	return a.c.do(ctx, request{endpoint: "deleteLink", did: a.did, body: map[string]any{"linkKey": Bytes(linkKey)}, idempotent: true}, nil)
}

// GetLinks returns the account's links, and the requests that it has made.
func (a *Caller) GetLinks(ctx context.Context) (out Links, err error) {
	err = a.query(ctx, "getLinks", url.Values{}, &out)
	return out, err
}

// RequestToJoin asks the creator of a link to add the account.
func (a *Caller) RequestToJoin(ctx context.Context, r JoinRequest) (out JoinResult, err error) {
	err = a.c.do(ctx, request{endpoint: "requestToJoin", did: a.did, body: r, idempotent: true}, &out)
	return out, err
}

// EnterByLink asks a private service to allow the caller's account, and to store its request to join the link's group.
// The link must belong to an account that may invite. EnterByLink makes only one attempt. If the caller's account can
// already use the service, the server changes nothing and stores no request.
func (a *Caller) EnterByLink(ctx context.Context, link JoinRequest) (err error) {
	r := request{endpoint: "createSession", did: a.did, body: map[string]any{"deviceId": a.c.cfg.DeviceID, "link": link}}
	if r.payload, err = json.Marshal(r.body); err != nil {
		return err
	}
	return a.c.attempt(ctx, &r, a.c.cfg.BaseURLs[int(a.c.next.Add(1)-1)%len(a.c.cfg.BaseURLs)], 1, "", nil)
}

// RefuseJoinRequest hides a request, if it exists. The account that has made it is not told.
func (a *Caller) RefuseJoinRequest(ctx context.Context, linkKey []byte, did string) error {
	body := map[string]any{"linkKey": Bytes(linkKey), "did": did}
	return a.c.do(ctx, request{endpoint: "refuseJoinRequest", did: a.did, body: body, idempotent: true}, nil)
}

// DeleteSharedLink is like DeleteLink, for one of [Links.Shared].
func (a *Caller) DeleteSharedLink(ctx context.Context, l Link) error {
	body := map[string]any{"linkKey": l.LinkKey, "creator": l.Creator}
	return a.c.do(ctx, request{endpoint: "deleteLink", did: a.did, body: body, idempotent: true}, nil)
}

// RefuseSharedRequest is like RefuseJoinRequest, for one of [Links.Shared].
func (a *Caller) RefuseSharedRequest(ctx context.Context, l Link, did string) error {
	body := map[string]any{"linkKey": l.LinkKey, "creator": l.Creator, "did": did}
	return a.c.do(ctx, request{endpoint: "refuseJoinRequest", did: a.did, body: body, idempotent: true}, nil)
}
