package router

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

type metadataInput struct {
	Name        string `json:"name"`
	Description string `json:"description"`
}

type createConvoInput struct {
	GroupID          string          `json:"groupId" xrpc:"required"`
	CipherSuite      string          `json:"cipherSuite" xrpc:"required"`
	InitialMembers   []string        `json:"initialMembers"`
	Welcome          xrpc.Base64     `json:"welcomeMessage"`
	KeyPackageHashes []keyPackageRef `json:"keyPackageHashes"`
	Commit           xrpc.Base64     `json:"commit"`
	GroupInfo        xrpc.Base64     `json:"groupInfo"`
	CurrentEpoch     int64           `json:"currentEpoch"`
	Metadata         *metadataInput  `json:"metadata"`
	IdempotencyKey   string          `json:"idempotencyKey"`
	Direct           bool            `json:"direct"`
	DirectWith       string          `json:"directWith"`
	Repeated         bool            `json:"repeated"`
}

// createConvo creates a conversation. The response, a convoView, is stored with it, so
// that a retry with the same idempotency key gets the same response.
func (rt *Router) createConvo(r *request, in *createConvoInput) (json.RawMessage, error) {
	convo, err := conversation.ParseGroupID(in.GroupID)
	if err != nil {
		return nil, err
	}
	r.convo, r.repeated = convo, in.Repeated
	creation := in.command(r.caller)
	if in.Direct && creation.DirectWith == "" {
		return nil, conversation.NewError(conversation.InvalidRequest, "initialMembers: a direct conversation has exactly one other member")
	}
	if err := creation.Validate(convo); err != nil {
		return nil, err
	}
	change, err := r.newChange(convo, in.IdempotencyKey, creation)
	if err != nil {
		return nil, err
	}
	return rt.create(r, change, creation)
}

// create stores a valid conversation and returns the response.
func (rt *Router) create(r *request, change *conversation.Request, creation conversation.CreateConvo) (json.RawMessage, error) {
	removed, err := rt.removedDevices(r)
	if err != nil {
		return nil, err
	}
	env := conversation.Env{Now: rt.now(), Policy: rt.config.Policy, RemovedDevices: removed}
	state, batch, err := creation.Create(env, change)
	if err == nil { // every invitee is looked up, so nothing here depends on a block
		err = refuseInactive(rt.uninvitable(r, creation.InitialMembers, creation.KeyPackages))
	}
	if err == nil {
		err = rt.checkCreation(r)
	}
	if err != nil { // the policy may have changed since the first attempt
		prior, err := rt.priorResult(r, change, conversation.OpCreate, err)
		return prior.Response, err
	}
	var view bytes.Buffer
	if err := encode(&view, viewCreation(change.Convo, creation, state, env)); err != nil {
		return nil, err
	}
	response, _, err := rt.config.Store.Create(r.ctx, persistence.CreateRequest{
		Request: change, Convo: creation, Batch: batch, Response: view.Bytes(),
	})
	rt.countWrite(r, len(creation.Commit), err)
	return response, err
}

// command returns the command for the input. The creator is always a member and may
// also be listed in initialMembers.
func (in *createConvoInput) command(creator string) conversation.CreateConvo {
	out := conversation.CreateConvo{
		Creator: creator, CipherSuite: in.CipherSuite,
		InitialMembers: slices.DeleteFunc(in.InitialMembers, func(did string) bool { return did == creator }),
		Welcome:        in.Welcome, KeyPackages: keyPackageRefs(in.KeyPackageHashes),
		Commit: in.Commit, Epoch: in.CurrentEpoch, GroupInfo: in.GroupInfo, DirectWith: in.DirectWith,
	}
	if in.Direct && in.DirectWith == "" && len(out.InitialMembers) > 0 {
		out.DirectWith = out.InitialMembers[0]
	}
	if in.Metadata != nil {
		out.Name, out.Description = in.Metadata.Name, in.Metadata.Description
	}
	return out
}

func viewCreation(convo string, creation conversation.CreateConvo, s conversation.State, env conversation.Env) convoView {
	v := persistence.ConvoView{
		ID: convo, GroupID: convo, Creator: creation.Creator, Epoch: s.Epoch, CipherSuite: creation.CipherSuite,
		CreatedAt: env.Now, LastSeq: s.Seq, Name: creation.Name, Description: creation.Description, Protected: s.Protected,
		Direct: s.Direct,
	}
	if s.Seq > 0 {
		v.LastEntryAt = env.Now
	}
	for _, did := range s.Members.List() {
		v.Members = append(v.Members, persistence.MemberView{DID: did, JoinedAt: env.Now, AddedBy: creation.Creator})
	}
	return viewConvo(v, creation.Creator)
}

type getConvosInput struct {
	Limit    *int64 `json:"limit"`
	Cursor   string `json:"cursor"`
	Members  *bool  `json:"members"`  // defaults to true
	Accepted *bool  `json:"accepted"` // nil lists accepted and pending conversations
	ConvoID  string `json:"convoId"`
}

func (in *getConvosInput) query(r *request) (q persistence.ConvosQuery, err error) {
	q = persistence.ConvosQuery{Caller: r.caller, Cursor: in.Cursor, NoMembers: in.Members != nil && !*in.Members, Accepted: in.Accepted}
	if q.Limit, err = pageLimit(in.Limit); err != nil || in.ConvoID == "" {
		return q, err
	}
	if in.Cursor != "" {
		return q, conversation.NewError(conversation.InvalidRequest, "cursor: cannot be used with convoId")
	}
	q.Convo, err = r.setConvo(in.ConvoID)
	return q, err
}

type getConvosOutput struct {
	Conversations []convoView `json:"conversations"`
	Cursor        string      `json:"cursor,omitempty"`
}

// memberSize is the approximate memory for one member in a response, in bytes.
const memberSize = 256

// getConvos returns a page of the caller's active conversations.
func (rt *Router) getConvos(r *request, in *getConvosInput) (getConvosOutput, error) {
	q, err := in.query(r)
	// Every notification starts with this query. Its device has no subscription through which this node would learn of a removal.
	if err == nil && q.Convo != "" && auth.IsAccessToken(r.token) {
		err = rt.recheckToken(r)
	}
	if err != nil {
		return getConvosOutput{}, err
	}
	page, err := rt.config.Store.Convos(r.ctx, q)
	if err != nil {
		return getConvosOutput{}, err
	}
	size := 0
	for i := range page.Convos {
		size += 1024 + len(page.Convos[i].Members)*memberSize
	}
	if err := rt.inFlight.reserve(r, int64(size)); err != nil {
		return getConvosOutput{}, err
	}
	out := getConvosOutput{Conversations: make([]convoView, len(page.Convos)), Cursor: page.Cursor}
	for i, v := range page.Convos {
		out.Conversations[i] = viewConvo(v, r.caller)
	}
	return out, nil
}

type acceptConvoInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

type acceptConvoOutput struct{}

// acceptConvo records that the caller consents to a conversation that another account added it to.
func (rt *Router) acceptConvo(r *request, in *acceptConvoInput) (acceptConvoOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return acceptConvoOutput{}, err
	}
	if err := rt.checkAcceptance(r); err != nil {
		return acceptConvoOutput{}, err
	}
	return acceptConvoOutput{}, rt.config.Store.Accept(r.ctx, convo, r.caller)
}

type replaceConvoInput struct {
	ConvoID        string `json:"convoId" xrpc:"required"`
	NewConvoID     string `json:"newConvoId" xrpc:"required"`
	IdempotencyKey string `json:"idempotencyKey"`
}

type replaceConvoOutput struct{}

// replaceConvo makes a conversation read-only and links it to a new one.
func (rt *Router) replaceConvo(r *request, in *replaceConvoInput) (replaceConvoOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return replaceConvoOutput{}, err
	}
	successor, _ := conversation.ParseConvoID(in.NewConvoID) // Validate rejects ""
	command := conversation.Replace{NewConvo: successor}
	if err := command.Validate(); err != nil {
		return replaceConvoOutput{}, err
	}
	if refusal := rt.checkSuccessor(r, convo, successor); refusal != nil {
		change, err := r.newChange(convo, in.IdempotencyKey, command)
		if err == nil {
			_, err = rt.priorResult(r, change, conversation.OpReplace, refusal)
		}
		return replaceConvoOutput{}, err
	}
	_, err = rt.change(r, convo, in.IdempotencyKey, command)
	return replaceConvoOutput{}, err
}

// checkSuccessor checks that the caller has created successor, and that it is not linked to any
// conversation other than convo. The store checks the links again while it writes them.
func (rt *Router) checkSuccessor(r *request, convo, successor string) error {
	// As for every change, NotMember and ConvoReplaced come before other errors. A replacement
	// is permanent, so the command itself returns ConvoReplaced.
	old, err := rt.config.Store.Convo(r.ctx, convo, r.caller)
	if err != nil || old.ReplacedBy != "" {
		return err
	}
	v, err := rt.config.Store.Convo(r.ctx, successor, r.caller)
	if err != nil && conversation.CodeOf(err) != conversation.NotMember {
		return err
	}
	inherited := slices.ContainsFunc(v.Members, func(m persistence.MemberView) bool {
		return m.DID == r.caller && m.AddedBy != "" && m.AddedBy != r.caller
	})
	switch {
	case old.Protected && old.Invited:
		return conversation.ErrNotAccepted
	case v.Creator != r.caller || inherited:
		return conversation.NewError(conversation.NotAuthorized, "newConvoId: must be a conversation that the caller has created")
	case v.ReplacedBy != "" || v.Replaces != "" && v.Replaces != convo:
		return conversation.ErrSuccessorTaken
	case old.Direct != v.Direct:
		return conversation.NewError(conversation.InvalidRequest, "newConvoId: a direct conversation and its successor must be direct, with the same account")
	case old.Protected && !v.Protected:
		return conversation.NewError(conversation.InvalidRequest, "newConvoId: must be protected, like the conversation that it replaces")
	}
	return nil
}

type archiveInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

type archiveOutput struct{}

// archiveConvo stores the current time as the caller's archivedAt.
func (rt *Router) archiveConvo(r *request, in *archiveInput) (archiveOutput, error) {
	return archiveOutput{}, rt.setArchivedAt(r, in.ConvoID, rt.now())
}

// unarchiveConvo removes it.
func (rt *Router) unarchiveConvo(r *request, in *archiveInput) (archiveOutput, error) {
	return archiveOutput{}, rt.setArchivedAt(r, in.ConvoID, time.Time{})
}

func (rt *Router) setArchivedAt(r *request, id string, at time.Time) error {
	convo, err := r.setConvo(id)
	if err != nil {
		return err
	}
	return rt.config.Store.Archive(r.ctx, convo, r.caller, at)
}
