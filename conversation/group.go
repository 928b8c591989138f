package conversation

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"catbird/mls"
)

// Group is what the server knows about the MLS group of a protected conversation. It is immutable.
type Group struct {
	// public is nil if the group is lost: a node of an earlier version has stored a commit that
	// cannot be followed. roles are then the last known ones.
	public    *mls.Group
	roles     Roles
	pending   []*mls.Proposal
	proposals []byte // the messages of pending, as in StoredGroup
	budget    budget
}

// StoredGroup is a [Group] in the database.
type StoredGroup struct {
	// Epoch, Seq, Info, Tree and Admins describe a commit. A change that only adds a proposal
	// leaves Info empty, and must not overwrite them.
	Epoch, Seq int64
	Info       []byte // the GroupInfo
	Tree       []byte // empty if Info contains it
	Admins     []string

	Proposals []byte // the pending proposals, each as a vector
	Budget    []byte // the state of the commit limit
}

// GroupSource is what a store reads to restore a [Group].
type GroupSource struct {
	StoredGroup
	// CurrentEpoch is the conversation's epoch. It is above Epoch if a node of an earlier version
	// has stored commits. Only then are the other fields set.
	CurrentEpoch int64
	Later        [][]byte // the commits and proposals after Seq, up to MaxCatchUp and MaxCatchUpBytes
	CurrentInfo  []byte   // the GroupInfo of CurrentEpoch, if there is one
}

// Restore returns the group at the conversation's epoch, or a lost one if that is impossible.
func (src *GroupSource) Restore() *Group {
	g := &Group{roles: Roles{Admins: src.Admins, Add: OnlyAdmins, Remove: OnlyAdmins}, budget: decodeBudget(src.Budget)}
	public := restorePublic(src.Info, src.Tree)
	if src.Epoch != src.CurrentEpoch {
		public = src.catchUp(public)
	}
	if public == nil {
		return g
	}
	roles, err := parseRoles(public.Context().Extensions)
	if err != nil {
		return g
	}
	g.public, g.roles = public, roles
	for message, rest, ok := readVector(src.Proposals); ok; message, rest, ok = readVector(rest) {
		if p, err := public.VerifyProposal(message, time.Time{}); err == nil {
			g.addProposal(p, message)
		}
	}
	return g
}

func restorePublic(groupInfo, tree []byte) *mls.Group {
	info, err := mls.ParseGroupInfo(groupInfo)
	if err != nil {
		return nil
	}
	if len(tree) == 0 {
		tree = nil
	}
	public, _ := mls.RestoreGroup(info, tree) // nil after an error
	return public
}

// catchUp returns the current epoch from the log or else from a GroupInfo, or nil if neither gives
// a valid protected group.
func (src *GroupSource) catchUp(stored *mls.Group) *mls.Group {
	usable := func(g *mls.Group) bool {
		if g == nil || g.Epoch() != uint64(src.CurrentEpoch) {
			return false
		}
		_, _, err := inspect(g)
		return err == nil
	}
	if g := replay(stored, src.Later); usable(g) {
		return g
	}
	info, err := mls.ParseGroupInfo(src.CurrentInfo)
	if err != nil || stored == nil || !bytes.Equal(info.Context.GroupID, stored.Context().GroupID) {
		return nil
	}
	// Any member can make up a GroupInfo, so it must not appoint an admin.
	if roles, err := parseRoles(info.Context.Extensions); err != nil || len(without(roles.Admins, src.Admins)) > 0 {
		return nil
	}
	if g, _ := mls.NewGroup(info, nil); usable(g) {
		return g
	}
	return nil
}

// replay applies commits and proposals to g. It returns nil if a commit is invalid.
func replay(g *mls.Group, log [][]byte) *mls.Group {
	var pending []*mls.Proposal
	for _, message := range log {
		if g == nil {
			break
		}
		if !IsProposal(message) {
			g, _, _ = g.ApplyCommit(message, pending, time.Time{}) // nil after an error
			pending = nil
		} else if p, err := g.VerifyProposal(message, time.Time{}); err == nil {
			pending = append(pending, p)
		}
	}
	return g
}

// addProposal is only for a group that is still being built.
func (g *Group) addProposal(p *mls.Proposal, message []byte) {
	g.pending, g.proposals = append(slices.Clip(g.pending), p), appendVector(slices.Clip(g.proposals), message)
}

// stored returns the record for the commit that leads to s, or for a proposal if info is nil.
func (g *Group) stored(s State, info []byte) *StoredGroup {
	out := &StoredGroup{Proposals: g.proposals, Budget: g.budget.encode()}
	if info != nil {
		out.Epoch, out.Seq, out.Info, out.Admins = s.Epoch, s.Seq, info, g.roles.Admins
		if !HasTree(info) {
			out.Tree = g.public.Tree()
		}
	}
	return out
}

// TreeAt returns the encoded ratchet tree, or nil unless the group is at that epoch.
func (g *Group) TreeAt(epoch int64) []byte {
	if g.public == nil || g.public.Epoch() != uint64(epoch) {
		return nil
	}
	return g.public.Tree()
}

// DevicesOf returns the devices of an account that are in the group. It returns nil if the group is lost.
func (g *Group) DevicesOf(account string) []string {
	if g.public == nil {
		return nil
	}
	devices := []string{}
	for _, leaf := range g.public.Leaves() {
		if owner, device, _ := strings.Cut(string(leaf.Credential.Identity), "#"); owner == account {
			devices = append(devices, device)
		}
	}
	return devices
}

// Size estimates the bytes of memory that the group uses.
func (g *Group) Size() int {
	const overhead, perAccount, proposalCopies = 256, 96, 4
	size := overhead + perAccount*(len(g.roles.Admins)+len(g.roles.Deviceless)+len(g.budget)) + proposalCopies*len(g.proposals)
	if g.public != nil {
		size += g.public.Size()
	}
	return size
}

// HasTree reports whether a GroupInfo contains the ratchet tree.
func HasTree(groupInfo []byte) bool {
	info, err := mls.ParseGroupInfo(groupInfo)
	return err == nil && info.Tree() != nil
}
