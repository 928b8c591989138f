package router

import (
	"encoding/base64"

	"catbird/conversation"
)

// linkCheck returns the endpoint /xrpc/_link. It is not in the table of endpoints, and has no name, because it takes no
// token: the visitor of a link may have no account yet. The caller sends the link's public key. That key shows that the
// caller has the link, but is not enough to sign a request to join.
func linkCheck() endpoint {
	e := query("_link", (*Router).checkLink)
	e.name, e.nsid, e.op = "", "_link", "check_link"
	return e
}

type checkLinkInput struct {
	Creator string `json:"creator" xrpc:"required"`
	LinkKey string `json:"linkKey" xrpc:"required"`
}

type checkLinkOutput struct {
	ConvoID string         `json:"convoId"`
	Full    bool           `json:"full,omitempty"`
	Private *privateAccess `json:"private,omitempty"`
}

// privateAccess describes the links of one account on a private service.
type privateAccess struct {
	MayInvite bool   `json:"mayInvite"`
	Contact   string `json:"contact,omitempty"`
}

// checkLink describes a live link, and returns LinkNotFound for any other.
func (rt *Router) checkLink(r *request, in *checkLinkInput) (out checkLinkOutput, err error) {
	key, err := base64.StdEncoding.DecodeString(in.LinkKey)
	if err != nil {
		return out, conversation.NewError(conversation.InvalidRequest, "linkKey: is not base64")
	}
	if err := (&joinRequest{Creator: in.Creator, LinkKey: key}).validate(); err != nil {
		return out, err
	}
	if err := rt.shed(classHint); err != nil {
		return out, err
	}
	link, err := rt.liveLink(r, in.Creator, key)
	if err != nil {
		return out, err
	}
	access, err := rt.accessOf(r, in.Creator)
	return checkLinkOutput{link.Convo, link.Used >= conversation.MaxJoinRequests, access}, err
}

// accessOf returns whether an account's links let visitors into a private service, and whom visitors can contact. It
// returns nil on a public service.
func (rt *Router) accessOf(r *request, account string) (*privateAccess, error) {
	gate := rt.config.Gate
	if gate == nil || !gate.Private() {
		return nil, nil
	}
	found, err := gate.Admissions(r.ctx, account)
	if err != nil {
		return nil, err
	}
	return &privateAccess{MayInvite: found[0].MayInvite, Contact: gate.Contact()}, nil
}
