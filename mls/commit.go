package mls

import (
	"bytes"
	"math"
	"slices"
	"time"
)

// Commit describes what a valid commit changed.
//
// MLS lets a member change its credential, in PathLeaf or in an update, and lets an external commit
// remove any one leaf. The caller must check that each new leaf is an acceptable successor.
type Commit struct {
	External          bool      // the sender joined with this commit
	Sender            uint32    // the sender's leaf index; for an external commit, its new one
	SenderLeaf        *LeafNode // the sender's leaf before the commit; nil for an external commit
	PathLeaf          *LeafNode // the sender's new leaf; nil if the commit has no path
	Added             []Added   // excludes the sender of an external commit
	Removed           []Removed
	Updated           []Updated   // excludes the sender
	Proposals         []*Proposal // inline and referenced, in the commit's order
	ExtensionsChanged bool        // the group context's extensions differ from the previous epoch's
	AuthenticatedData []byte
}

// Added is a member that a commit added. It may take the index of a member that the commit removed.
type Added struct {
	Index      uint32
	KeyPackage *KeyPackage
}

// Removed is a member that a commit removed.
type Removed struct {
	Index uint32
	Leaf  *LeafNode
}

// Updated is a leaf that an Update proposal replaced.
type Updated struct {
	Index    uint32
	Old, New *LeafNode
}

// ApplyCommit validates a commit for this epoch and returns the next epoch. The message must be an
// MLSMessage with a PublicMessage. The commit may refer to those pending proposals that
// [Group.VerifyProposal] returned for this epoch. Lifetimes are ignored if now is the zero time.
func (g *Group) ApplyCommit(message []byte, pending []*Proposal, now time.Time) (*Group, *Commit, error) {
	m, err := g.authenticate(message, contentCommit)
	if err != nil {
		return nil, nil, err
	}
	if g.context.Epoch == math.MaxUint64 {
		return nil, nil, refuse(WrongEpoch, "the group has reached the last epoch")
	}
	c := &Commit{External: m.sender.Type == SenderNewMemberCommit, AuthenticatedData: m.authenticatedData}
	if !c.External {
		c.Sender, c.SenderLeaf = m.sender.Index, g.Leaf(m.sender.Index)
	}
	if c.Proposals, err = g.resolveProposals(m, pending); err != nil {
		return nil, nil, err
	}
	list, err := g.checkProposals(m, c.Proposals, now)
	if err != nil {
		return nil, nil, err
	}
	t := g.tree.clone()
	added, err := t.applyProposals(list, c)
	if err != nil {
		return nil, nil, err
	}
	if m.commit.path != nil {
		// A receiver validates the proposals first, so a key that only the path replaces is still in use.
		if err := t.checkUniqueKeys(g.tree); err != nil {
			return nil, nil, err
		}
		if err := g.applyPath(t, m.commit.path, added, c); err != nil {
			return nil, nil, err
		}
	}
	next, err := g.nextEpoch(m, t, list)
	if err != nil {
		return nil, nil, err
	}
	c.ExtensionsChanged = !slices.EqualFunc(g.context.Extensions, next.context.Extensions, func(a, b Extension) bool {
		return a.Type == b.Type && bytes.Equal(a.Data, b.Data)
	})
	return next, c, nil
}

// applyProposals changes the leaves in the order of RFC 9420, section 12.3, and records the changes
// in c. It returns the indexes of the added leaves.
func (t *tree) applyProposals(list proposalList, c *Commit) ([]uint32, error) {
	for _, p := range list[ProposalUpdate] {
		c.Updated = append(c.Updated, Updated{p.Sender.Index, t.leaf(p.Sender.Index), p.Leaf})
		t.replaceLeaf(p.Sender.Index, p.Leaf)
	}
	for _, p := range list[ProposalRemove] {
		c.Removed = append(c.Removed, Removed{p.Removed, t.leaf(p.Removed)})
		t.replaceLeaf(p.Removed, nil)
	}
	t.truncate()
	var leaves []*LeafNode
	for _, p := range list[ProposalAdd] {
		leaves = append(leaves, p.KeyPackage.Leaf)
	}
	added, err := t.addLeaves(leaves)
	for i, index := range added {
		c.Added = append(c.Added, Added{index, list[ProposalAdd][i].KeyPackage})
	}
	return added, err
}

// applyPath validates the sender's path, merges it into t, and records the new leaf in c.
func (g *Group) applyPath(t *tree, path *updatePath, added []uint32, c *Commit) error {
	if path.leaf.Source != SourceCommit {
		return refuse(InvalidPath, "the source of the path's leaf is not commit")
	}
	if err := g.tree.checkFreshKeys(path); err != nil {
		return err
	}
	if c.External {
		indexes, err := t.addLeaves([]*LeafNode{path.leaf})
		if err != nil {
			return err
		}
		c.Sender = indexes[0]
	}
	if err := path.leaf.verify(g.context.Suite, g.context.GroupID, c.Sender, InvalidPath); err != nil {
		return err
	}
	c.PathLeaf = path.leaf
	return t.mergePath(c.Sender, path, added)
}

// nextEpoch checks the rules that concern the new tree as a whole, and builds the new state.
func (g *Group) nextEpoch(m *publicMessage, t *tree, list proposalList) (*Group, error) {
	if err := t.checkLeafSize(); err != nil {
		return nil, err
	}
	if err := t.checkUniqueKeys(g.tree); err != nil {
		return nil, err
	}
	c := g.context
	c.Epoch++
	c.TreeHash = t.hash(t.root())
	c.ConfirmedTranscriptHash = t.algorithms.confirmedTranscriptHash(g.interimHash, m)
	for _, p := range list[ProposalGroupContextExtensions] {
		c.Extensions = p.Extensions
	}
	next, err := assembleGroup(c, t, m.confirmationTag)
	if err != nil {
		return nil, err
	}
	return next, t.checkCapabilities(next.required)
}
