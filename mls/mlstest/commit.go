package mlstest

import (
	"slices"

	"catbird/mls"
)

// Change is the content of a commit. The zero value only updates the sender's path.
type Change struct {
	Add               []*KeyPackage
	Remove            []*Client
	Extensions        []mls.Extension // replace the group context extensions, unless nil
	Proposals         []*Proposal     // further proposals, inline or by reference
	NoPath            bool            // valid only if the commit does not need a path
	AuthenticatedData []byte
	Hooks             []Hook
}

// Commit is a signed commit and its result.
type Commit struct {
	Message []byte // an MLSMessage
	Welcome []byte // an MLSMessage, or nil if the commit adds nobody
	Next    *Group
}

// Commit returns a commit by a member.
func (g *Group) Commit(member *Client, change Change) *Commit {
	return g.commit(member, mls.Sender{Type: mls.SenderMember, Index: g.Index(member)}, change)
}

// ExternalCommit returns a commit with which a client joins. To rejoin, list it in change.Remove.
func (g *Group) ExternalCommit(c *Client, change Change) *Commit {
	change.Proposals = append([]*Proposal{Raw(mls.ProposalExternalInit, Vector(c.encryptionKey()))}, change.Proposals...)
	return g.commit(c, mls.Sender{Type: mls.SenderNewMemberCommit}, change)
}

func (g *Group) commit(c *Client, sender mls.Sender, change Change) *Commit {
	proposals := g.proposals(change)
	next := &Group{
		ID: g.ID, Epoch: g.Epoch + 1, Extensions: g.Extensions, tree: g.tree,
		signer: c, signerIndex: sender.Index, externalPub: c.encryptionKey(),
		confirmationTag: hookList(change.Hooks).apply(ConfirmationTag, c.random()),
	}
	keyPackages, added := next.apply(proposals)
	if sender.Type == mls.SenderNewMemberCommit {
		next.tree, next.signerIndex = next.tree.add(c, nil)
	}
	path := []byte{0}
	if !change.NoPath {
		path = slices.Concat([]byte{1}, next.updatePath(added, change.Hooks))
	}
	entries := list(proposals, func(p *Proposal) []byte {
		if p.Ref != nil {
			return slices.Concat([]byte{2}, Vector(p.Ref))
		}
		return slices.Concat([]byte{1}, p.encode())
	})
	f := frame{c, sender, change.AuthenticatedData, 3, slices.Concat(entries, path), change.Hooks}
	signed := g.sign(f)
	next.transcriptHash = hash(hash(g.transcriptHash, Vector(g.confirmationTag)), signed)
	commit := &Commit{Message: f.message(slices.Concat(signed, Vector(next.confirmationTag))), Next: next}
	if len(keyPackages) > 0 {
		commit.Welcome = Welcome(keyPackages...)
	}
	return commit
}

func (g *Group) proposals(change Change) []*Proposal {
	all := slices.Clone(change.Proposals)
	for _, k := range change.Add {
		all = append(all, Add(k))
	}
	for _, member := range change.Remove {
		all = append(all, Remove(g.Index(member)))
	}
	if change.Extensions != nil {
		all = append(all, SetExtensions(change.Extensions...))
	}
	return all
}

// apply changes a group that is still being built. It returns the new members and their leaf indexes.
func (g *Group) apply(proposals []*Proposal) (keyPackages []*KeyPackage, added map[uint32]bool) {
	for _, p := range proposals {
		switch {
		case p.keyPackage != nil:
			keyPackages = append(keyPackages, p.keyPackage)
		case p.client != nil:
			g.tree = g.tree.replace(p.index, p.client, p.body)
		case p.proposalType == mls.ProposalRemove && p.index < g.tree.width:
			g.tree = g.tree.replace(p.index, nil, nil)
		case p.proposalType == mls.ProposalGroupContextExtensions:
			g.Extensions = p.extensions
		}
	}
	g.tree, added = g.tree.truncate(), map[uint32]bool{}
	for _, k := range keyPackages {
		var index uint32
		g.tree, index = g.tree.add(k.Client, k.leaf)
		added[index] = true
	}
	return keyPackages, added
}

// updatePath gives the signer of a group that is still being built a new path, and returns the
// encoded UpdatePath.
func (g *Group) updatePath(added map[uint32]bool, hooks hookList) []byte {
	c := g.signer
	var leaf, nodes, parentHash []byte
	g.tree = g.tree.rewrite(g.signerIndex, func(n, copath *tree) {
		n.value, n.unmerged = nil, nil
		if copath == nil {
			leaf = c.leaf(slices.Concat([]byte{3}, Vector(hooks.apply(ParentHash, parentHash))), g.position(g.signerIndex), hooks)
			n.value = leaf
		} else if copath.resolution(nil) > 0 {
			key := Vector(hooks.apply(PathKey, c.encryptionKey()))
			secrets := slices.Repeat(c.ciphertext(), copath.resolution(added))
			nodes = slices.Concat(key, Vector(hooks.apply(PathSecrets, secrets)), nodes)
			n.value = slices.Concat(key, Vector(parentHash))
			parentHash = hash(n.value, Vector(copath.hash))
		}
	})
	return slices.Concat(leaf, Vector(hooks.apply(PathNodes, nodes)))
}
