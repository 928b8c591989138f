package mls

import (
	"bytes"
	"slices"
	"time"
)

// VerifyFirstCommit validates the commit that started this epoch, for a caller who does not know the
// previous one. It compares the commit with the tree, the context and the confirmation tag, but cannot
// verify its signature. The sender must be a member.
//
// The result has only Sender, PathLeaf, Added, AuthenticatedData and the inline Proposals.
func (g *Group) VerifyFirstCommit(message []byte, now time.Time) (*Commit, error) {
	m, err := parsePublicMessage(message)
	if err != nil {
		return nil, err
	}
	if err := g.checkFirstFraming(m); err != nil {
		return nil, err
	}
	c := &Commit{Sender: m.sender.Index, AuthenticatedData: m.authenticatedData}
	list := proposalList{}
	for _, entry := range m.commit.proposals {
		if p := entry.proposal; p != nil {
			p.Sender = m.sender
			c.Proposals, list[p.Type] = append(c.Proposals, p), append(list[p.Type], p)
		}
	}
	if err := list.checkCounts(m, len(m.commit.proposals)); err != nil {
		return nil, err
	}
	if err := list.checkConflicts(m.sender); err != nil {
		return nil, err
	}
	for _, p := range list[ProposalGroupContextExtensions] {
		if !bytes.Equal(appendExtensions(nil, p.Extensions), appendExtensions(nil, g.context.Extensions)) {
			return nil, refuse(GroupInfoMismatch, "the commit sets other extensions than the group context has")
		}
	}
	if m.commit.path != nil {
		c.PathLeaf = m.commit.path.leaf
	}
	if c.Added, err = g.findAdded(list[ProposalAdd], now); err != nil {
		return nil, err
	}
	return c, nil
}

func (g *Group) checkFirstFraming(m *publicMessage) error {
	sender := g.Leaf(m.sender.Index)
	switch {
	case m.contentType != contentCommit:
		return refuse(Malformed, "the message has content type %d instead of %d", m.contentType, contentCommit)
	case !bytes.Equal(m.groupID, g.context.GroupID):
		return refuse(WrongGroup, "the message is for another group")
	case g.context.Epoch == 0 || m.epoch != g.context.Epoch-1:
		return refuse(GroupInfoMismatch, "a commit for epoch %d does not start epoch %d", m.epoch, g.context.Epoch)
	case m.sender.Type != SenderMember || sender == nil:
		return refuse(UnknownSender, "the commit's sender is not a member")
	case !bytes.Equal(m.confirmationTag, g.confirmationTag):
		return refuse(GroupInfoMismatch, "the GroupInfo has another confirmation tag")
	case m.commit.path != nil && !bytes.Equal(m.commit.path.leaf.raw, sender.raw):
		return refuse(GroupInfoMismatch, "the tree does not contain the leaf of the commit's path")
	}
	return nil
}

// findAdded validates Add proposals and finds their leaves in the tree.
func (g *Group) findAdded(adds []*Proposal, now time.Time) (added []Added, err error) {
	indexes := map[string]uint32{}
	for i, leaf := range g.Leaves() {
		indexes[string(leaf.raw)] = i
	}
	for _, p := range adds {
		if err := g.checkProposal(p, now); err != nil {
			return nil, err
		}
		i, found := indexes[string(p.KeyPackage.Leaf.raw)]
		if !found {
			return nil, refuse(GroupInfoMismatch, "the tree does not contain the leaf of an added key package")
		}
		delete(indexes, string(p.KeyPackage.Leaf.raw))
		added = append(added, Added{i, p.KeyPackage})
	}
	return added, nil
}

// Message encodes the key package as an MLSMessage.
func (k *KeyPackage) Message() []byte {
	return appendOpaque(slices.Concat([]byte{0, protocolVersion, 0, wireKeyPackage}, k.signed), k.signature)
}

// Size returns the length of the encoded leaf in bytes.
func (l *LeafNode) Size() int { return len(l.raw) }
