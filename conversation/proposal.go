package conversation

import (
	"bytes"
	"cmp"

	"catbird/mls"
)

// protect validates a message of a protected conversation. If the message is a proposal, protect adds it to the group's
// pending proposals. The calling function has already checked the group and the epoch in the message's header.
func (c Send) protect(env Env, caller string, content ContentType, ch Change, s State) (Change, State, error) {
	var err error
	switch {
	case c.EmbedType != "" || c.EmbedURI != "":
		err = invalid(ReasonNotPrivate, "embedType and embedUri are not encrypted, so a protected conversation refuses them")
	case content == ContentProposal:
		if s.Group, err = s.Group.withProposal(env, caller, c.Ciphertext); err == nil {
			ch.Group = s.Group.stored(s, nil)
		}
	case bytes.HasPrefix(c.Ciphertext, privatePrefix):
		err = mls.CheckPrivateMessage(c.Ciphertext)
	case content == 0 && bytes.HasPrefix(c.Ciphertext, publicPrefix):
		err = invalid(mls.Malformed, "the header of the MLS message is malformed")
	default:
		err = invalid(ReasonNotPrivate, "this conversation is protected, so ciphertext must be an encrypted MLS message (a PrivateMessage) of its group")
	}
	if err != nil {
		return Change{}, s, withCode(InvalidRequest, err)
	}
	return ch, s, nil
}

func (g *Group) withProposal(env Env, caller string, message []byte) (*Group, error) {
	switch {
	case g.public == nil:
		return nil, errGroupLost
	case len(message) > MaxProposal:
		return nil, invalid(mls.TooLarge, "a proposal has at most %d bytes", MaxProposal)
	case len(g.pending) >= MaxPendingProposals:
		return nil, invalid(mls.TooLarge, "an epoch has at most %d proposals; send a commit", MaxPendingProposals)
	}
	remaining, err := g.budget.spend(env, caller, rosterOf(g.public, g.roles).leaves())
	if err != nil {
		return nil, err
	}
	p, err := g.public.VerifyProposal(message, env.Now)
	if err != nil {
		return nil, err
	}
	if err := g.checkProposal(caller, p); err != nil {
		return nil, err
	}
	if err := env.checkNotRemoved(g.public.Leaf(p.Sender.Index)); err != nil {
		return nil, err
	}
	if err := g.checkConflicts(p); err != nil {
		return nil, err
	}
	next := *g
	next.budget = remaining
	next.addProposal(p, message)
	return &next, nil
}

// checkProposal refuses a proposal unless it updates or removes one of the caller's own leaves.
func (g *Group) checkProposal(caller string, p *mls.Proposal) error {
	sender := g.public.Leaf(p.Sender.Index)
	switch {
	case p.Sender.Type != mls.SenderMember || accountOf(sender) != caller:
		return invalid(ReasonWrongSender, "the sender's leaf does not belong to the caller")
	case p.Type == mls.ProposalRemove && accountOf(g.public.Leaf(p.Removed)) == caller:
		return nil
	case p.Type != mls.ProposalUpdate:
		return invalid(mls.InvalidProposal, "a proposal can only update or remove a leaf of the caller")
	}
	return cmp.Or(checkLeaf(p.Leaf), checkSameIdentity(sender, p.Leaf), checkReadable(g.public, p.Leaf))
}

// checkConflicts refuses a proposal that cannot be committed together with the pending ones. Many
// MLS libraries put all of them into their next commit.
func (g *Group) checkConflicts(p *mls.Proposal) error {
	for _, other := range g.pending {
		switch {
		case changedLeaf(other) == changedLeaf(p):
			return invalid(mls.InvalidProposal, "leaf %d already has a proposal in this epoch", changedLeaf(p))
		case p.Leaf != nil && other.Leaf != nil &&
			(bytes.Equal(p.Leaf.EncryptionKey, other.Leaf.EncryptionKey) || bytes.Equal(p.Leaf.SignatureKey, other.Leaf.SignatureKey)):
			return invalid(mls.DuplicateKey, "another proposal has the same key")
		}
	}
	return nil
}

func changedLeaf(p *mls.Proposal) uint32 {
	if p.Type == mls.ProposalRemove {
		return p.Removed
	}
	return p.Sender.Index
}
