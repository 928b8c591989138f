package router

import (
	"slices"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/xrpc"
)

type addMembersInput struct {
	ConvoID          string          `json:"convoId" xrpc:"required"`
	DIDList          []string        `json:"didList" xrpc:"required"`
	Commit           xrpc.Base64     `json:"commit"`
	Welcome          xrpc.Base64     `json:"welcomeMessage"`
	KeyPackageHashes []keyPackageRef `json:"keyPackageHashes"`
	GroupInfo        xrpc.Base64     `json:"groupInfo"`
	IdempotencyKey   string          `json:"idempotencyKey"`
	ExpectedEpoch    *int64          `json:"expectedEpoch"`
	Repeated         bool            `json:"repeated"`
}

// addMembers adds members to a conversation.
func (rt *Router) addMembers(r *request, in *addMembersInput) (changeResult, error) {
	r.repeated = in.Repeated
	return rt.changeGroup(r, in.ConvoID, in.IdempotencyKey, conversation.AddMembers{
		DIDs: in.DIDList, Commit: in.Commit, Welcome: in.Welcome,
		KeyPackages: keyPackageRefs(in.KeyPackageHashes), ExpectedEpoch: in.ExpectedEpoch, GroupInfo: in.GroupInfo,
		DevicesOnly: len(in.DIDList) == 0 && len(in.KeyPackageHashes) > 0,
	})
}

type leaveConvoInput struct {
	ConvoID        string      `json:"convoId" xrpc:"required"`
	TargetDID      string      `json:"targetDid"`
	Commit         xrpc.Base64 `json:"commit"`
	GroupInfo      xrpc.Base64 `json:"groupInfo"`
	IdempotencyKey string      `json:"idempotencyKey"`
	ExpectedEpoch  *int64      `json:"expectedEpoch"`
}

// leaveConvo removes the caller or another member from a conversation.
func (rt *Router) leaveConvo(r *request, in *leaveConvoInput) (changeResult, error) {
	return rt.changeGroup(r, in.ConvoID, in.IdempotencyKey, conversation.Leave{
		Target: in.TargetDID, Commit: in.Commit, ExpectedEpoch: in.ExpectedEpoch, GroupInfo: in.GroupInfo,
	})
}

type getMembersInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
	Since   string `json:"since"`
}

type memberDevicesView struct {
	DID      string       `json:"did"`
	JoinedAt xrpc.Time    `json:"joinedAt"`
	AddedBy  string       `json:"addedBy,omitempty"`
	Devices  []deviceView `json:"devices"`
	Admin    bool         `json:"admin,omitempty"`
	Accepted bool         `json:"accepted"`
}

type getMembersOutput struct {
	Members []memberDevicesView `json:"members"`
	Epoch   int64               `json:"epoch"`
	Cursor  string              `json:"cursor,omitempty"`
	Partial bool                `json:"partial,omitempty"`
	Removed []string            `json:"removed,omitempty"`
	Admins  []string            `json:"admins,omitempty"`
}

// getMembers returns the accounts and devices that belong in the MLS group. It reads the devices
// last, so that the list includes every device that had joined by the returned epoch, or had changed by the cursor.
func (rt *Router) getMembers(r *request, in *getMembersInput) (getMembersOutput, error) {
	convo, err := r.setConvo(in.ConvoID)
	if err != nil {
		return getMembersOutput{}, err
	}
	v, err := rt.config.Store.Roster(r.ctx, convo, r.caller, in.Since)
	if err != nil {
		return getMembersOutput{}, err
	}
	admins := adminsOf(v)
	out := getMembersOutput{Members: []memberDevicesView{}, Epoch: v.Epoch, Cursor: v.Cursor, Partial: v.Partial, Removed: v.Removed}
	if v.Partial {
		out.Admins = admins
	}
	changed := slices.DeleteFunc(v.Members, func(m persistence.RosterMember) bool { return !m.Changed })
	if len(changed) == 0 {
		return out, nil
	}
	dids := make([]string, len(changed))
	for i, m := range changed {
		dids[i] = m.DID
	}
	devices, err := rt.devicesOf(r, dids...)
	for _, m := range changed {
		if m.BlocksCaller && err == nil {
			devices[m.DID] = []deviceView{}
		}
		out.Members = append(out.Members, memberDevicesView{
			DID: m.DID, JoinedAt: viewTime(m.JoinedAt), AddedBy: m.AddedBy, Devices: devices[m.DID],
			Admin: slices.Contains(admins, m.DID), Accepted: !m.Invited,
		})
	}
	return out, err
}

func adminsOf(r persistence.Roster) []string {
	members := make([]conversation.Member, len(r.Members))
	for i, m := range r.Members {
		members[i] = conversation.Member{DID: m.DID, JoinedAt: m.JoinedAt, Invited: m.Invited}
	}
	return conversation.State{Creator: r.Creator, Protected: r.Protected, Members: conversation.NewMembers(members...)}.Admins(r.Admins)
}

// moderates reports whether the caller may delete the messages of others.
func (rt *Router) moderates(r *request, convo string) (bool, error) {
	roster, err := rt.config.Store.Roles(r.ctx, convo, r.caller)
	return err == nil && !roster.Direct && slices.Contains(adminsOf(roster), r.caller), err
}
