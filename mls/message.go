package mls

import "bytes"

// SenderType is the kind of sender of a message.
type SenderType uint8

// The kinds of senders.
const (
	SenderMember            SenderType = 1
	SenderExternal          SenderType = 2 // listed in the external_senders extension
	SenderNewMemberProposal SenderType = 3 // proposes to add itself
	SenderNewMemberCommit   SenderType = 4 // joins with an external commit
)

// Sender identifies the sender of a message.
type Sender struct {
	Type  SenderType
	Index uint32 // the leaf of a member, or the position of an external sender; otherwise 0
}

const (
	contentApplication = 1
	contentProposal    = 2
	contentCommit      = 3
)

// publicMessage is a decoded PublicMessage.
type publicMessage struct {
	groupID           []byte
	epoch             uint64
	sender            Sender
	authenticatedData []byte
	contentType       uint8
	proposal          *Proposal
	commit            commitContent
	signature         []byte
	confirmationTag   []byte

	content       []byte // the encoded wire format and FramedContent
	authenticated []byte // the encoded AuthenticatedContent
}

type commitContent struct {
	proposals []proposalOrRef
	path      *updatePath
}

type proposalOrRef struct {
	proposal *Proposal // nil for a reference
	ref      []byte
}

func parsePublicMessage(b []byte) (*publicMessage, error) {
	if err := checkSize("the message", len(b), MaxMessageSize); err != nil {
		return nil, err
	}
	return decode(bytes.Clone(b), func(r *reader) *publicMessage {
		r.version()
		m := readAuthenticatedContent(r)
		if m.sender.Type == SenderMember {
			r.opaque() // the membership tag
		}
		return m
	})
}

// IsKeyUpdate reports whether b is a public commit without proposals, which only replaces its sender's keys. It does not
// verify the commit.
func IsKeyUpdate(b []byte) bool {
	m, err := parsePublicMessage(b)
	return err == nil && m.contentType == contentCommit && len(m.commit.proposals) == 0
}

// CheckPrivateMessage returns an *[Error] unless b is exactly one MLSMessage with a PrivateMessage (RFC 9420,
// section 6.3). Only members can check more than its framing.
func CheckPrivateMessage(b []byte) error {
	_, err := decode(b, func(r *reader) []byte {
		r.version()
		if format := r.uint16(); format != wirePrivateMessage {
			r.fail(Malformed, "wire format %d is not a PrivateMessage", format)
		}
		r.opaque() // the group id
		r.uint64() // the epoch
		if contentType := r.uint8(); contentType < contentApplication || contentType > contentCommit {
			r.fail(Malformed, "content type %d is unknown", contentType)
		}
		r.opaque() // the authenticated data
		r.opaque() // the encrypted sender data
		return r.opaque()
	})
	return err
}

func readAuthenticatedContent(r *reader) *publicMessage {
	start := r.rest
	switch format := r.uint16(); format {
	case wirePublicMessage:
	case wirePrivateMessage:
		r.fail(NotPublic, "the message is a PrivateMessage")
	default:
		r.fail(Malformed, "wire format %d is not a PublicMessage", format)
	}
	m := &publicMessage{groupID: r.opaque(), epoch: r.uint64(), sender: readSender(r), authenticatedData: r.opaque()}
	switch m.contentType = r.uint8(); m.contentType {
	case contentApplication:
		r.opaque()
	case contentProposal:
		m.proposal = readProposal(r)
	case contentCommit:
		m.commit = readCommit(r)
	default:
		r.fail(Malformed, "content type %d is unknown", m.contentType)
	}
	m.content = r.since(start)
	m.signature = r.opaque()
	if m.contentType == contentCommit {
		m.confirmationTag = r.opaque()
	}
	m.authenticated = r.since(start)
	return m
}

func readSender(r *reader) Sender {
	s := Sender{Type: SenderType(r.uint8())}
	switch s.Type {
	case SenderMember, SenderExternal:
		s.Index = r.uint32()
	case SenderNewMemberProposal, SenderNewMemberCommit:
	default:
		r.fail(Malformed, "sender type %d is unknown", s.Type)
	}
	return s
}

func readCommit(r *reader) (c commitContent) {
	const byValue, byReference = 1, 2
	c.proposals = readList(r, "proposals", MaxProposals, func(r *reader) (entry proposalOrRef) {
		switch r.uint8() {
		case byValue:
			entry.proposal = readProposal(r)
		case byReference:
			entry.ref = r.opaque()
		default:
			r.fail(Malformed, "an entry of the commit is neither a proposal nor a reference")
		}
		return entry
	})
	if r.present() {
		c.path = readPath(r)
	}
	return c
}

// authenticate decodes a message and checks its type, group, epoch, sender and signature.
func (g *Group) authenticate(message []byte, contentType uint8) (*publicMessage, error) {
	m, err := parsePublicMessage(message)
	switch {
	case err != nil:
		return nil, err
	case m.contentType != contentType:
		return nil, refuse(Malformed, "the message has content type %d instead of %d", m.contentType, contentType)
	case !bytes.Equal(m.groupID, g.context.GroupID):
		return nil, refuse(WrongGroup, "the message is for another group")
	case m.epoch != g.context.Epoch:
		return nil, refuse(WrongEpoch, "the message has epoch %d instead of %d", m.epoch, g.context.Epoch)
	}
	key, err := g.signatureKey(m)
	if err != nil {
		return nil, err
	}
	if !m.verify(g.tree.algorithms, key, g.encodedContext) {
		return nil, refuse(BadSignature, "the message's signature is invalid")
	}
	return m, nil
}

func (m *publicMessage) verify(a *algorithms, key, context []byte) bool {
	if m.sender.Type == SenderExternal || m.sender.Type == SenderNewMemberProposal {
		context = nil
	}
	return a.verify(key, m.signature, "FramedContentTBS", []byte{0, protocolVersion}, m.content, context)
}

// signatureKey returns the key of the message's sender (RFC 9420, section 6.1).
func (g *Group) signatureKey(m *publicMessage) ([]byte, error) {
	switch s := m.sender; {
	case s.Type == SenderMember:
		if leaf := g.Leaf(s.Index); leaf != nil {
			return leaf.SignatureKey, nil
		}
		return nil, refuse(UnknownSender, "leaf %d is not a member", s.Index)
	case s.Type == SenderExternal && m.contentType == contentProposal:
		keys, err := externalSenderKeys(g.context.Extensions)
		if err != nil || s.Index >= uint32(len(keys)) {
			return nil, refuse(UnknownSender, "external sender %d does not exist", s.Index)
		}
		return keys[s.Index], nil
	case s.Type == SenderNewMemberProposal && m.contentType == contentProposal && m.proposal.Type == ProposalAdd:
		return m.proposal.KeyPackage.Leaf.SignatureKey, nil
	case s.Type == SenderNewMemberCommit && m.contentType == contentCommit:
		if m.commit.path == nil {
			return nil, refuse(InvalidPath, "the external commit has no path")
		}
		return m.commit.path.leaf.SignatureKey, nil
	}
	return nil, refuse(UnknownSender, "a sender of type %d cannot send this message", m.sender.Type)
}

// confirmedTranscriptHash extends the transcript with a commit (RFC 9420, section 8.2).
func (a *algorithms) confirmedTranscriptHash(interim []byte, commit *publicMessage) []byte {
	return a.hash(interim, commit.content, appendOpaque(nil, commit.signature))
}

func (a *algorithms) interimTranscriptHash(confirmed, confirmationTag []byte) []byte {
	return a.hash(confirmed, appendOpaque(nil, confirmationTag))
}
