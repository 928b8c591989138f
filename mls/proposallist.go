package mls

import (
	"bytes"
	"time"
)

// proposalList contains the proposals of a commit by type, each in the commit's order.
type proposalList map[ProposalType][]*Proposal

// resolveProposals returns the proposals of a commit, with each reference replaced by its proposal.
func (g *Group) resolveProposals(m *publicMessage, pending []*Proposal) ([]*Proposal, error) {
	byRef := make(map[string]*Proposal, len(pending))
	for _, p := range pending {
		if bytes.Equal(p.contextHash, g.contextHash) {
			byRef[string(p.Ref)] = p
		}
	}
	all := make([]*Proposal, len(m.commit.proposals))
	for i, entry := range m.commit.proposals {
		switch {
		case entry.proposal != nil:
			all[i] = entry.proposal
			all[i].Sender = m.sender
		case m.sender.Type == SenderNewMemberCommit:
			return nil, refuse(InvalidProposal, "an external commit cannot refer to proposals")
		default:
			if all[i] = byRef[string(entry.ref)]; all[i] == nil {
				return nil, refuse(UnknownProposal, "proposal %d of the commit is not pending in this epoch", i)
			}
		}
	}
	return all, nil
}

// checkProposals validates the proposals of a commit (RFC 9420, section 12.2), except for the rules
// that concern the resulting tree.
func (g *Group) checkProposals(m *publicMessage, all []*Proposal, now time.Time) (proposalList, error) {
	list := proposalList{}
	for _, p := range all {
		list[p.Type] = append(list[p.Type], p)
	}
	if err := list.checkCounts(m, len(all)); err != nil {
		return nil, err
	}
	if err := list.checkConflicts(m.sender); err != nil {
		return nil, err
	}
	for _, p := range all {
		var err error
		if p.Ref == nil {
			err = g.checkProposal(p, now)
		} else if p.Type == ProposalAdd {
			err = p.KeyPackage.Leaf.Lifetime.check(now) // it may have expired since VerifyProposal
		}
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

func (l proposalList) checkCounts(m *publicMessage, total int) error {
	removes, extensions := len(l[ProposalRemove]), len(l[ProposalGroupContextExtensions])
	switch {
	case m.sender.Type == SenderNewMemberCommit &&
		(len(l[ProposalExternalInit]) != 1 || removes > 1 || total != 1+removes+len(l[ProposalPSK])):
		return refuse(InvalidProposal, "an external commit needs one ExternalInit, and may add only one Remove and pre-shared keys")
	case extensions > 1:
		return refuse(InvalidProposal, "the commit has more than one GroupContextExtensions proposal")
	case len(l[ProposalReInit]) > 0 && total > 1:
		return refuse(InvalidProposal, "ReInit must be the only proposal of a commit")
	case m.commit.path == nil && (total == 0 || removes+extensions+len(l[ProposalUpdate]) > 0):
		return refuse(InvalidPath, "the commit needs a path")
	}
	return nil
}

// checkConflicts checks that no two proposals concern the same leaf, init key or pre-shared key.
func (l proposalList) checkConflicts(committer Sender) error {
	var targets []uint32
	for _, p := range l[ProposalUpdate] {
		targets = append(targets, p.Sender.Index)
	}
	for _, p := range l[ProposalRemove] {
		targets = append(targets, p.Removed)
	}
	changed := map[uint32]bool{}
	for _, leaf := range targets {
		if committer == (Sender{SenderMember, leaf}) {
			return refuse(InvalidProposal, "the commit updates or removes its own sender")
		}
		if changed[leaf] {
			return refuse(InvalidProposal, "more than one proposal updates or removes leaf %d", leaf)
		}
		changed[leaf] = true
	}
	initKeys, psks := keySet{}, keySet{}
	for _, p := range l[ProposalAdd] {
		if !initKeys.add(p.KeyPackage.InitKey) {
			return refuse(DuplicateKey, "two key packages have the same init key")
		}
	}
	for _, p := range l[ProposalPSK] {
		if !psks.add(p.PSK.raw) {
			return refuse(InvalidProposal, "the commit has the same pre-shared key twice")
		}
	}
	return nil
}
