package mls

import (
	"bytes"
	"encoding/binary"
)

// GroupContext summarizes the state on which all members of an epoch agree.
type GroupContext struct {
	Suite                   Suite
	GroupID                 []byte
	Epoch                   uint64
	TreeHash                []byte
	ConfirmedTranscriptHash []byte
	Extensions              []Extension
}

func readContext(r *reader) GroupContext {
	r.version()
	c := GroupContext{
		Suite:                   readSuite(r),
		GroupID:                 r.opaque(),
		Epoch:                   r.uint64(),
		TreeHash:                r.opaque(),
		ConfirmedTranscriptHash: r.opaque(),
		Extensions:              readContextExtensions(r),
	}
	r.check(checkSize("the group ID", len(c.GroupID), MaxGroupIDSize))
	return c
}

func (c GroupContext) encode() []byte {
	b := binary.BigEndian.AppendUint16([]byte{0, protocolVersion}, uint16(c.Suite))
	b = binary.BigEndian.AppendUint64(appendOpaque(b, c.GroupID), c.Epoch)
	b = appendOpaque(appendOpaque(b, c.TreeHash), c.ConfirmedTranscriptHash)
	return appendExtensions(b, c.Extensions)
}

// GroupInfo is a member's signed description of an epoch.
type GroupInfo struct {
	Context         GroupContext
	Extensions      []Extension
	ConfirmationTag []byte
	Signer          uint32 // a leaf index

	signed, signature []byte
}

// ParseGroupInfo decodes a GroupInfo, with or without an MLSMessage around it. [NewGroup] and
// [Group.VerifyGroupInfo] validate it.
func ParseGroupInfo(b []byte) (*GroupInfo, error) {
	if err := checkSize("the GroupInfo", len(b), MaxGroupInfoSize); err != nil {
		return nil, err
	}
	return decode(bytes.Clone(unwrap(b, wireGroupInfo)), func(r *reader) *GroupInfo {
		start := r.rest
		info := &GroupInfo{Context: readContext(r), Extensions: readExtensions(r), ConfirmationTag: r.opaque(), Signer: r.uint32()}
		info.signed = r.since(start)
		info.signature = r.opaque()
		return info
	})
}

// Tree returns the data of the ratchet_tree extension, or nil if there is none.
func (info *GroupInfo) Tree() []byte {
	data, _ := FindExtension(info.Extensions, ExtensionRatchetTree)
	return data
}

// ExternalPub returns the key in the external_pub extension, which a client needs for an external
// commit. It returns a [Malformed] error if the extension is missing or has no valid key.
func (info *GroupInfo) ExternalPub() ([]byte, error) {
	a, err := info.Context.Suite.algorithms()
	if err != nil {
		return nil, err
	}
	data, found := FindExtension(info.Extensions, ExtensionExternalPub)
	if !found {
		return nil, refuse(Malformed, "the GroupInfo has no external_pub extension")
	}
	key, err := decode(data, (*reader).opaque)
	if err != nil || !a.validEncryptionKey(key) {
		return nil, refuse(Malformed, "external_pub is not a valid key with a length prefix")
	}
	return key, nil
}
