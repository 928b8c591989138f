package mlstest

import (
	"slices"

	"catbird/mls"
)

// Group is one epoch of a group. It is immutable and safe for concurrent use.
type Group struct {
	ID         []byte
	Epoch      uint64
	Extensions []mls.Extension

	tree            *tree
	signer          *Client // the member that created this epoch
	signerIndex     uint32
	transcriptHash  []byte
	confirmationTag []byte
	externalPub     []byte
}

// NewGroup returns epoch 0 of a group with one member and the given group context extensions.
func NewGroup(id []byte, creator *Client, extensions ...mls.Extension) *Group {
	return &Group{
		ID:              id,
		Extensions:      extensions,
		tree:            blankTree(0, 1).replace(0, creator, creator.KeyPackage().leaf),
		signer:          creator,
		confirmationTag: creator.random(),
		externalPub:     creator.encryptionKey(),
	}
}

// Index returns the leaf index of a member.
func (g *Group) Index(member *Client) uint32 {
	index, found := g.tree.find(member)
	if !found {
		panic("mlstest: " + member.Identity + " is not a member")
	}
	return index
}

// Members returns the members in the order of their leaves.
func (g *Group) Members() (members []*Client) {
	g.tree.walk(func(n *tree) {
		if n.client != nil {
			members = append(members, n.client)
		}
	})
	return members
}

// Tree returns the encoded ratchet tree.
func (g *Group) Tree() []byte { return g.tree.encode() }

func (g *Group) context(hooks hookList) []byte {
	return slices.Concat(
		u16(1), u16(uint16(g.signer.Suite)), Vector(hooks.apply(GroupID, g.ID)), hooks.apply(Epoch, u64(g.Epoch)),
		Vector(hooks.apply(TreeHash, g.tree.hash)), Vector(hooks.apply(TranscriptHash, g.transcriptHash)),
		encodeExtensions(g.Extensions))
}

// GroupInfo returns an MLSMessage with a GroupInfo that has external_pub. The member that created
// the epoch signs it.
func (g *Group) GroupInfo(withTree bool, hooks ...Hook) []byte {
	h := hookList(hooks)
	extensions := []mls.Extension{{Type: mls.ExtensionExternalPub, Data: h.apply(ExternalPub, Vector(g.externalPub))}}
	if withTree {
		extensions = append(extensions, mls.Extension{Type: mls.ExtensionRatchetTree, Data: h.apply(Tree, g.Tree())})
	}
	b := slices.Concat(g.context(h), encodeExtensions(extensions),
		Vector(h.apply(ConfirmationTag, g.confirmationTag)), h.apply(Sender, u32(g.signerIndex)))
	return slices.Concat(u16(1), u16(4), b, Vector(h.apply(Signature, g.signer.Sign("GroupInfoTBS", b))))
}

// position returns the group id and the leaf index, which the signature of a leaf covers in addition to the leaf
// itself.
func (g *Group) position(index uint32) []byte { return slices.Concat(Vector(g.ID), u32(index)) }

// frame is a commit or proposal before it is signed.
type frame struct {
	client            *Client
	sender            mls.Sender
	authenticatedData []byte
	contentType       byte
	content           []byte
	hooks             hookList
}

// sign returns the wire format, the FramedContent and the signature.
func (g *Group) sign(f frame) []byte {
	sender := []byte{byte(f.sender.Type)}
	if f.sender.Type == mls.SenderMember || f.sender.Type == mls.SenderExternal {
		sender = append(sender, u32(f.sender.Index)...)
	}
	h := f.hooks
	b := slices.Concat(
		h.apply(WireFormat, u16(1)), Vector(h.apply(GroupID, g.ID)), h.apply(Epoch, u64(g.Epoch)), h.apply(Sender, sender),
		Vector(f.authenticatedData), []byte{f.contentType}, h.apply(Content, f.content))
	signed := slices.Concat(u16(1), b)
	if f.sender.Type == mls.SenderMember || f.sender.Type == mls.SenderNewMemberCommit {
		signed = append(signed, g.context(nil)...)
	}
	return slices.Concat(b, Vector(h.apply(Signature, f.client.Sign("FramedContentTBS", signed))))
}

// message wraps an AuthenticatedContent in an MLSMessage.
func (f frame) message(authenticated []byte) []byte {
	if f.sender.Type != mls.SenderMember {
		return slices.Concat(u16(1), authenticated)
	}
	return slices.Concat(u16(1), authenticated, Vector(f.client.random()))
}

// PrivateMessage returns an application message of a group, whose last bytes are ciphertext.
func PrivateMessage(groupID []byte, epoch uint64, ciphertext []byte) []byte {
	const wirePrivateMessage, application, senderDataBytes = 2, 1, 28
	return slices.Concat(u16(1), u16(wirePrivateMessage), Vector(groupID), u64(epoch), []byte{application},
		Vector(), Vector(make([]byte, senderDataBytes)), Vector(ciphertext))
}
