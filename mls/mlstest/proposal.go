package mlstest

import (
	"slices"

	"catbird/mls"
)

// Proposal is a change that a commit can contain. After [Group.Propose], commits refer to it instead.
type Proposal struct {
	Message []byte // an MLSMessage, set by Propose
	Ref     []byte // set by Propose

	proposalType mls.ProposalType
	body         []byte
	keyPackage   *KeyPackage
	index        uint32
	client       *Client
	extensions   []mls.Extension
}

func (p *Proposal) encode() []byte { return slices.Concat(u16(uint16(p.proposalType)), p.body) }

// Add returns a proposal to add a member.
func Add(k *KeyPackage) *Proposal {
	return &Proposal{proposalType: mls.ProposalAdd, body: k.Bare, keyPackage: k}
}

// Remove returns a proposal to remove a leaf.
func Remove(index uint32) *Proposal {
	return &Proposal{proposalType: mls.ProposalRemove, body: u32(index), index: index}
}

// SetExtensions returns a proposal to replace the group context extensions.
func SetExtensions(extensions ...mls.Extension) *Proposal {
	return &Proposal{proposalType: mls.ProposalGroupContextExtensions, body: encodeExtensions(extensions), extensions: extensions}
}

// PSK returns a proposal to use an external pre-shared key.
func PSK(id []byte) *Proposal {
	return Raw(mls.ProposalPSK, slices.Concat([]byte{1}, Vector(id), Vector(hash(id))))
}

// ReInit returns a proposal to continue in another group.
func ReInit(groupID []byte, suite mls.Suite) *Proposal {
	return Raw(mls.ProposalReInit, slices.Concat(Vector(groupID), u16(1), u16(uint16(suite)), Vector()))
}

// Raw returns a proposal of any type that does not change the tree or the extensions.
func Raw(proposalType mls.ProposalType, body []byte) *Proposal {
	return &Proposal{proposalType: proposalType, body: body}
}

// Update returns a proposal to give a member a new leaf. That member must send it with
// [Group.Propose].
func (g *Group) Update(member *Client, hooks ...Hook) *Proposal {
	index := g.Index(member)
	return &Proposal{proposalType: mls.ProposalUpdate, body: member.leaf([]byte{2}, g.position(index), hooks), index: index, client: member}
}

// Propose returns a copy of p that a member has signed as a message of its own.
func (g *Group) Propose(member *Client, p *Proposal, hooks ...Hook) *Proposal {
	return g.ProposeAs(mls.Sender{Type: mls.SenderMember, Index: g.Index(member)}, member, p, hooks...)
}

// ProposeAs is like [Group.Propose] for any kind of sender.
func (g *Group) ProposeAs(sender mls.Sender, c *Client, p *Proposal, hooks ...Hook) *Proposal {
	f := frame{client: c, sender: sender, contentType: 2, content: p.encode(), hooks: hooks}
	authenticated := g.sign(f)
	sent := *p
	sent.Message, sent.Ref = f.message(authenticated), refHash("Proposal Reference", authenticated)
	return &sent
}
