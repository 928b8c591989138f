package router

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

var errMayNotAdd = conversation.NewError(conversation.NotAuthorized, "only an admin can add members")

func checkLinkKey(key []byte) error {
	if len(key) != ed25519.PublicKeySize {
		return conversation.NewError(conversation.InvalidRequest, "linkKey: must have %d bytes", ed25519.PublicKeySize)
	}
	return nil
}

// checkMayAdd checks an account's right to add members to a protected group, which a link to the group requires.
func (rt *Router) checkMayAdd(r *request, convo, did string) error {
	roster, err := rt.config.Store.Roles(r.ctx, convo, did)
	switch {
	case err != nil:
		return err
	case !roster.Protected || roster.Direct:
		return conversation.NewError(conversation.InvalidRequest, "convoId: must be a protected group")
	case slices.ContainsFunc(roster.Members, func(m persistence.RosterMember) bool { return m.DID == did && m.Invited }):
		return conversation.ErrNotAccepted
	case slices.Contains(adminsOf(roster), did):
		return nil
	}
	group, err := rt.config.Store.LoadGroup(r.ctx, convo)
	if err == nil && group.Roles().Add != conversation.AllMembers {
		return errMayNotAdd
	}
	return err
}

// keepLink reports whether the creator of a stored link may still add members. If not, it deletes the link. The store
// cannot make this check, because the permission is in the MLS state.
func (rt *Router) keepLink(r *request, convo, creator string, key []byte) (bool, error) {
	err := rt.checkMayAdd(r, convo, creator)
	if code := conversation.CodeOf(err); code == conversation.NotAuthorized || code == conversation.NotMember {
		return false, rt.config.Store.DeleteLink(r.ctx, creator, key)
	}
	return err == nil, err
}

// liveLink returns a link with which people can ask to join, or LinkNotFound.
func (rt *Router) liveLink(r *request, creator string, key []byte) (persistence.Link, error) {
	link, err := rt.config.Store.FindLink(r.ctx, creator, key)
	if err != nil {
		return link, err
	}
	kept, err := rt.keepLink(r, link.Convo, creator, key)
	if err == nil && (!kept || rt.config.Gate.Admit(r.ctx, creator) != nil) {
		return link, conversation.ErrLinkNotFound
	}
	return link, err
}

type putLinkInput struct {
	ConvoID   string     `json:"convoId" xrpc:"required"`
	LinkKey   xrpc.Bytes `json:"linkKey" xrpc:"required"`
	ExpiresAt *xrpc.Time `json:"expiresAt" xrpc:"required"`
	Record    xrpc.Bytes `json:"record" xrpc:"required"`
}

func (in *putLinkInput) validate(now time.Time) error {
	switch {
	case len(in.Record) == 0:
		return conversation.NewError(conversation.InvalidRequest, "record: must not be empty")
	case len(in.Record) > conversation.MaxLinkRecord:
		return conversation.NewError(conversation.MessageTooLarge, "record: more than %d bytes", conversation.MaxLinkRecord)
	case !in.ExpiresAt.After(now):
		return conversation.NewError(conversation.InvalidRequest, "expiresAt: is in the past")
	case in.ExpiresAt.Sub(now) > conversation.MaxLinkLife:
		return conversation.NewError(conversation.ExpirationTooFar, "expiresAt: more than %.0f days from now", conversation.MaxLinkLife.Hours()/24)
	}
	return checkLinkKey(in.LinkKey)
}

type linkOutput struct{}

// putLink stores an invitation link of the caller's account.
func (rt *Router) putLink(r *request, in *putLinkInput) (out linkOutput, err error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return out, err
	}
	if err := in.validate(rt.now()); err != nil {
		return out, err
	}
	if err := rt.checkMayAdd(r, convo, r.caller); err != nil {
		return out, err
	}
	return out, rt.config.Store.PutLink(r.ctx, persistence.Link{
		Creator: conversation.Account(r.caller), Key: in.LinkKey, Convo: convo, Record: in.Record, ExpiresAt: in.ExpiresAt.Truncate(time.Microsecond),
	})
}

// creatorOf returns the creator of a link if the link is the caller's own or is shared with the caller. Otherwise it
// returns "".
func (rt *Router) creatorOf(r *request, named string, key []byte) (string, error) {
	account := conversation.Account(r.caller)
	link := joinRequest{Creator: cmp.Or(named, account), LinkKey: key}
	if err := link.validate(); err != nil {
		return "", err
	}
	if link.Creator == account {
		return account, nil
	}
	admins, err := rt.config.Store.LinkAdmins(r.ctx, named, key)
	if err != nil || !slices.Contains(admins, account) {
		return "", err
	}
	return named, nil
}

type deleteLinkInput struct {
	LinkKey xrpc.Bytes `json:"linkKey" xrpc:"required"`
	Creator string     `json:"creator"`
}

// deleteLink deletes a link that is the caller's own or is shared with the caller. It succeeds if there is no such
// link.
func (rt *Router) deleteLink(r *request, in *deleteLinkInput) (out linkOutput, err error) {
	creator, err := rt.creatorOf(r, in.Creator, in.LinkKey)
	if creator == "" {
		return out, err
	}
	return out, rt.config.Store.DeleteLink(r.ctx, creator, in.LinkKey)
}

// endLinksOf deletes the caller's links, except those whose record names another device than device. It returns the
// conversations of the deleted links.
func (rt *Router) endLinksOf(r *request, device string) (convos []string, err error) {
	links, err := rt.config.Store.ListLinks(r.ctx, conversation.Account(r.caller))
	for _, l := range links {
		if signer, ok := conversation.LinkDevice(l.Record); ok && signer != device {
			continue
		}
		if err := rt.config.Store.DeleteLink(r.ctx, l.Creator, l.Key); err != nil {
			return nil, err
		}
		convos = append(convos, l.Convo)
	}
	slices.Sort(convos)
	return slices.Compact(convos), err
}

type getLinksInput struct{}

type linkView struct {
	ConvoID   string            `json:"convoId"`
	LinkKey   xrpc.BytesObject  `json:"linkKey"`
	Record    xrpc.BytesObject  `json:"record"`
	ExpiresAt xrpc.Time         `json:"expiresAt"`
	Requests  []joinRequestView `json:"requests"`
	Creator   string            `json:"creator,omitempty"`
	Full      bool              `json:"full,omitempty"`
}

type joinRequestView struct {
	DID        string           `json:"did"`
	Signature  xrpc.BytesObject `json:"signature"`
	CreatedAt  xrpc.Time        `json:"createdAt"`
	WasMember  bool             `json:"wasMember,omitempty"`
	WasRemoved bool             `json:"wasRemoved,omitempty"`
}

type askedView struct {
	Creator   string           `json:"creator"`
	LinkKey   xrpc.BytesObject `json:"linkKey"`
	CreatedAt xrpc.Time        `json:"createdAt"`
}

type getLinksOutput struct {
	Links   []linkView     `json:"links"`
	Asked   []askedView    `json:"asked"`
	Shared  []linkView     `json:"shared,omitempty"`
	Private *privateAccess `json:"private,omitempty"`
}

// getLinks returns the caller's own links, the links of the other admins of its groups, and the caller's
// own requests to join.
func (rt *Router) getLinks(r *request, _ *getLinksInput) (getLinksOutput, error) {
	account := conversation.Account(r.caller)
	asked, err := rt.config.Store.OwnRequests(r.ctx, account)
	if err != nil {
		return getLinksOutput{}, err
	}
	out := getLinksOutput{Asked: make([]askedView, len(asked))}
	for i, a := range asked {
		out.Asked[i] = askedView{a.Creator, xrpc.NewBytesObject(a.Key), viewTime(a.CreatedAt)}
	}
	own, err := rt.permittedLinks(r, account)
	if err != nil {
		return out, err
	}
	shared, err := rt.config.Store.SharedLinks(r.ctx, account)
	if err != nil {
		return out, err
	}
	views, err := rt.viewLinks(r, account, slices.Concat(own, shared))
	if err != nil {
		return out, err
	}
	out.Links, out.Shared = views[:len(own)], views[len(own):]
	out.Private, err = rt.accessOf(r, account)
	return out, err
}

// permittedLinks returns an account's links to the groups to which it may still add members, and deletes its other
// links.
func (rt *Router) permittedLinks(r *request, creator string) (kept []persistence.Link, err error) {
	links, err := rt.config.Store.ListLinks(r.ctx, creator)
	permitted := map[string]bool{}
	for _, l := range links {
		if !permitted[l.Convo] {
			if permitted[l.Convo], err = rt.keepLink(r, l.Convo, creator, l.Key); err != nil {
				return nil, err
			}
		}
		if permitted[l.Convo] {
			kept = append(kept, l)
		}
	}
	return kept, err
}

func (rt *Router) viewLinks(r *request, account string, links []persistence.Link) ([]linkView, error) {
	views := make([]linkView, len(links))
	if len(links) == 0 {
		return views, nil
	}
	waiting, err := rt.config.Store.WaitingRequests(r.ctx, account)
	if err != nil {
		return nil, err
	}
	requests := map[string][]joinRequestView{}
	for _, w := range waiting {
		link := string(w.Key) + w.Creator
		requests[link] = append(requests[link], joinRequestView{w.Account, xrpc.NewBytesObject(w.Signature), viewTime(w.CreatedAt), w.WasMember, w.WasRemoved})
	}
	for i, l := range links {
		views[i] = linkView{
			ConvoID: l.Convo, LinkKey: xrpc.NewBytesObject(l.Key), Record: xrpc.NewBytesObject(l.Record), ExpiresAt: viewTime(l.ExpiresAt),
			Requests: append([]joinRequestView{}, requests[string(l.Key)+l.Creator]...), Full: l.Used >= conversation.MaxJoinRequests,
		}
		if l.Creator != account {
			views[i].Creator = l.Creator
		}
	}
	return views, rt.inFlight.reserve(r, int64(len(waiting))*conversation.MaxDID*responseCopies)
}

// joinRequest is the input of requestToJoin, and the link of createSession.
type joinRequest struct {
	Creator   string     `json:"creator" xrpc:"required"`
	LinkKey   xrpc.Bytes `json:"linkKey" xrpc:"required"`
	Signature xrpc.Bytes `json:"signature" xrpc:"required"`
}

func (in *joinRequest) validate() error {
	if !conversation.IsValidDID(in.Creator) {
		return conversation.NewError(conversation.InvalidRequest, "creator: is not a DID")
	}
	return checkLinkKey(in.LinkKey)
}

type requestToJoinOutput struct {
	Member  bool             `json:"member"`
	ConvoID string           `json:"convoId,omitempty"`
	Record  xrpc.BytesObject `json:"record,omitzero"`
}

// requestToJoin asks the creator of a link to add the caller's account.
func (rt *Router) requestToJoin(r *request, in *joinRequest) (out requestToJoinOutput, err error) {
	account := conversation.Account(r.caller)
	if err := in.validate(); err != nil {
		return out, err
	}
	if !conversation.VerifyJoinRequest(in.LinkKey, account, in.Signature) {
		return out, conversation.ErrLinkNotFound
	}
	link, err := rt.liveLink(r, in.Creator, in.LinkKey)
	if err != nil {
		return out, err
	}
	state, err := rt.config.Store.RequestToJoin(r.ctx, persistence.JoinRequest{
		Creator: in.Creator, Key: in.LinkKey, Account: account, Signature: in.Signature, CreatedAt: rt.now(),
	})
	if state.Member {
		out = requestToJoinOutput{Member: true, ConvoID: state.Convo}
	}
	out.Record = xrpc.NewBytesObject(link.Record)
	return out, err
}

type refuseJoinRequestInput struct {
	LinkKey xrpc.Bytes `json:"linkKey" xrpc:"required"`
	DID     string     `json:"did" xrpc:"required"`
	Creator string     `json:"creator"`
}

// refuseJoinRequest hides a request to join from the link's creator, and from the admins with whom the link is shared.
// With the caller's own account, it withdraws the request. It succeeds if there is no such request.
func (rt *Router) refuseJoinRequest(r *request, in *refuseJoinRequestInput) (out linkOutput, err error) {
	if !conversation.IsValidDID(in.DID) {
		return out, conversation.NewError(conversation.InvalidRequest, "did: is not a DID")
	}
	if account := conversation.Account(r.caller); conversation.Account(in.DID) == account && in.Creator != "" {
		return out, rt.withdrawJoinRequest(r, account, in)
	}
	creator, err := rt.creatorOf(r, in.Creator, in.LinkKey)
	if creator == "" {
		return out, err
	}
	return out, rt.config.Store.RefuseJoinRequest(r.ctx, creator, in.LinkKey, conversation.Account(in.DID))
}

// withdrawJoinRequest first looks the request up, so that a stranger causes no event for a link's creator.
func (rt *Router) withdrawJoinRequest(r *request, account string, in *refuseJoinRequestInput) error {
	own, err := rt.config.Store.OwnRequests(r.ctx, account)
	if !slices.ContainsFunc(own, func(o persistence.JoinRequest) bool { return o.Creator == in.Creator && bytes.Equal(o.Key, in.LinkKey) }) {
		return err
	}
	return rt.config.Store.WithdrawJoinRequest(r.ctx, in.Creator, in.LinkKey, account)
}

// linkCheck returns the endpoint /xrpc/_link. It has no lexicon, and is not in the table of endpoints, because it takes no
// token: the visitor of a link may have no account yet. The caller sends the link's public key. That key shows that the
// caller has the link, but is not enough to sign a request to join.
func linkCheck() endpoint {
	e := query("_link", (*Router).checkLink, classHint, noToken)
	e.nsid, e.op = "_link", "check_link"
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
	if err := rt.shed(r.class()); err != nil {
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
