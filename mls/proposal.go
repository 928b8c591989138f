package mls

import (
	"time"
)

// ProposalType is the kind of change that a proposal requests.
type ProposalType uint16

// The proposal types of RFC 9420. Other types are refused with [InvalidProposal].
const (
	ProposalAdd                    ProposalType = 1
	ProposalUpdate                 ProposalType = 2
	ProposalRemove                 ProposalType = 3
	ProposalPSK                    ProposalType = 4
	ProposalReInit                 ProposalType = 5
	ProposalExternalInit           ProposalType = 6
	ProposalGroupContextExtensions ProposalType = 7
)

func (t ProposalType) isDefault() bool {
	return t >= ProposalAdd && t <= ProposalGroupContextExtensions
}

// Proposal is a requested change to a group.
type Proposal struct {
	Type              ProposalType
	Sender            Sender
	Ref               []byte // the ProposalRef; nil if the proposal was sent inside a commit
	AuthenticatedData []byte // nil if the proposal was sent inside a commit

	KeyPackage *KeyPackage // for ProposalAdd
	Leaf       *LeafNode   // for ProposalUpdate
	Removed    uint32      // for ProposalRemove: a leaf index
	PSK        *PSK        // for ProposalPSK
	ReInit     *ReInit     // for ProposalReInit
	Extensions []Extension // for ProposalGroupContextExtensions

	kemOutput   []byte // for ProposalExternalInit
	contextHash []byte // identifies the epoch in which VerifyProposal accepted the proposal
}

// PSK identifies a pre-shared key.
type PSK struct {
	Resumption bool
	ID         []byte // the ID of an external key, or the group ID of a resumption key
	Epoch      uint64 // only for a resumption key

	usage      uint8
	nonce, raw []byte
}

// ReInit contains the parameters of the group that is to replace this one.
type ReInit struct {
	GroupID    []byte
	Version    uint16
	Suite      Suite
	Extensions []Extension
}

func readProposal(r *reader) *Proposal {
	p := &Proposal{Type: ProposalType(r.uint16())}
	switch p.Type {
	case ProposalAdd:
		p.KeyPackage = readKeyPackage(r)
	case ProposalUpdate:
		p.Leaf = readLeaf(r)
	case ProposalRemove:
		p.Removed = r.uint32()
	case ProposalPSK:
		p.PSK = readPSK(r)
	case ProposalReInit:
		p.ReInit = &ReInit{GroupID: r.opaque(), Version: r.uint16(), Suite: Suite(r.uint16()), Extensions: readContextExtensions(r)}
	case ProposalExternalInit:
		p.kemOutput = r.opaque()
	case ProposalGroupContextExtensions:
		p.Extensions = readContextExtensions(r)
	default:
		r.fail(InvalidProposal, "proposal type %#04x is not supported", uint16(p.Type))
	}
	return p
}

func readPSK(r *reader) *PSK {
	const external, resumption = 1, 2
	start, psk := r.rest, &PSK{}
	switch pskType := r.uint8(); pskType {
	case external:
		psk.ID = r.opaque()
	case resumption:
		psk.Resumption, psk.usage, psk.ID, psk.Epoch = true, r.uint8(), r.opaque(), r.uint64()
	default:
		r.fail(Malformed, "pre-shared key type %d is unknown", pskType)
	}
	psk.nonce = r.opaque()
	psk.raw = r.since(start)
	return psk
}

// VerifyProposal validates a proposal for this epoch, which must be an MLSMessage with a
// PublicMessage. Rules that depend on the other proposals of a commit are left to
// [Group.ApplyCommit]. Lifetimes are ignored if now is the zero time.
func (g *Group) VerifyProposal(message []byte, now time.Time) (*Proposal, error) {
	m, err := g.authenticate(message, contentProposal)
	if err != nil {
		return nil, err
	}
	p := m.proposal
	p.Sender, p.AuthenticatedData, p.contextHash = m.sender, m.authenticatedData, g.contextHash
	p.Ref = g.tree.algorithms.refHash("MLS 1.0 Proposal Reference", m.authenticated)
	if err := g.checkProposal(p, now); err != nil {
		return nil, err
	}
	switch p.Type {
	case ProposalAdd:
		err = g.required.check(p.KeyPackage.Leaf)
	case ProposalUpdate:
		err = g.checkUpdatedTree(p)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// checkUpdatedTree checks the tree that results if p is the only proposal of a commit.
func (g *Group) checkUpdatedTree(p *Proposal) error {
	t := g.tree.clone()
	t.replaceLeaf(p.Sender.Index, p.Leaf)
	if err := t.checkUniqueKeys(g.tree); err != nil {
		return err
	}
	return t.checkCapabilities(g.required)
}

// checkProposal validates a single proposal (RFC 9420, section 12.1).
func (g *Group) checkProposal(p *Proposal, now time.Time) error {
	switch p.Type {
	case ProposalAdd:
		if p.KeyPackage.Suite != g.context.Suite {
			return refuse(InvalidKeyPackage, "a key package has cipher suite %d instead of %d", p.KeyPackage.Suite, g.context.Suite)
		}
		return p.KeyPackage.Verify(now)
	case ProposalUpdate:
		return g.checkUpdate(p)
	case ProposalRemove:
		if g.Leaf(p.Removed) == nil {
			return refuse(InvalidProposal, "leaf %d cannot be removed because it is not a member", p.Removed)
		}
	case ProposalPSK:
		const usageApplication = 1
		if len(p.PSK.nonce) != g.tree.algorithms.hashSize || p.PSK.Resumption && p.PSK.usage != usageApplication {
			return refuse(InvalidProposal, "a pre-shared key has an invalid nonce or usage")
		}
	case ProposalReInit:
		if p.ReInit.Version < protocolVersion {
			return refuse(InvalidProposal, "a ReInit proposal lowers the protocol version")
		}
	case ProposalExternalInit:
		if p.Sender.Type != SenderNewMemberCommit {
			return refuse(InvalidProposal, "ExternalInit is allowed only in an external commit")
		}
		if !g.tree.algorithms.validEncryptionKey(p.kemOutput) {
			return refuse(InvalidProposal, "the KEM output of ExternalInit is not valid for the cipher suite")
		}
	case ProposalGroupContextExtensions:
		_, err := parseRequirements(g.context.Suite, p.Extensions)
		return err
	}
	return nil
}

func (g *Group) checkUpdate(p *Proposal) error {
	switch {
	case p.Sender.Type != SenderMember:
		return refuse(InvalidProposal, "only a member can propose an update")
	case p.Leaf.Source != SourceUpdate:
		return refuse(InvalidProposal, "the source of an updated leaf is not update")
	}
	if err := g.tree.checkFreshKeys(&updatePath{leaf: p.Leaf}); err != nil {
		return err
	}
	return p.Leaf.verify(g.context.Suite, g.context.GroupID, p.Sender.Index, InvalidProposal)
}
