package mls

import (
	"encoding/binary"
	"slices"
	"time"
)

// The credential types of RFC 9420.
const (
	CredentialBasic uint16 = 1
	CredentialX509  uint16 = 2
)

// maxCertificates limits the length of a certificate chain.
const maxCertificates = 16

// Credential identifies a member. This package does not authenticate it.
type Credential struct {
	Type         uint16
	Identity     []byte   // only for CredentialBasic
	Certificates [][]byte // only for CredentialX509
	Data         []byte   // for other types, whose content must be one vector
}

func readCredential(r *reader) Credential {
	c := Credential{Type: r.uint16()}
	switch c.Type {
	case CredentialBasic:
		c.Identity = r.opaque()
	case CredentialX509:
		c.Certificates = readList(r, "certificates", maxCertificates, (*reader).opaque)
	default:
		c.Data = r.opaque()
	}
	return c
}

// Capabilities lists what a client supports.
type Capabilities struct {
	Versions, Suites, Extensions, Proposals, Credentials []uint16
}

func readCapabilityList(r *reader) []uint16 {
	return readList(r, "capabilities", MaxCapabilities, (*reader).uint16)
}

// LeafSource is the kind of message that put a leaf into the tree.
type LeafSource uint8

// The sources of a leaf.
const (
	SourceKeyPackage LeafSource = 1
	SourceUpdate     LeafSource = 2
	SourceCommit     LeafSource = 3
)

// Lifetime is the period in which a key package is valid, in seconds since the Unix epoch. It
// includes both ends.
type Lifetime struct {
	NotBefore, NotAfter uint64
}

// check accepts any lifetime if now is the zero time.
func (l Lifetime) check(now time.Time) error {
	switch seconds := uint64(max(now.Unix(), 0)); {
	case now.IsZero():
		return nil
	case seconds < l.NotBefore:
		return refuse(Expired, "the key package is not valid yet")
	case seconds > l.NotAfter:
		return refuse(Expired, "the key package has expired")
	}
	return nil
}

// LeafNode describes one member of a group.
type LeafNode struct {
	EncryptionKey []byte
	SignatureKey  []byte
	Credential    Credential
	Capabilities  Capabilities
	Source        LeafSource
	Lifetime      Lifetime // only for SourceKeyPackage
	ParentHash    []byte   // only for SourceCommit
	Extensions    []Extension

	raw, signed, signature []byte
}

// Supports reports whether the member supports an extension type.
func (l *LeafNode) Supports(extensionType uint16) bool {
	return isDefaultExtension(extensionType) || slices.Contains(l.Capabilities.Extensions, extensionType)
}

func readLeaf(r *reader) *LeafNode { return readDetached(r, readLeafInPlace) }

func readLeafInPlace(r *reader) *LeafNode {
	start := r.rest
	l := &LeafNode{EncryptionKey: r.opaque(), SignatureKey: r.opaque(), Credential: readCredential(r)}
	l.Capabilities = Capabilities{
		Versions:    readCapabilityList(r),
		Suites:      readCapabilityList(r),
		Extensions:  readCapabilityList(r),
		Proposals:   readCapabilityList(r),
		Credentials: readCapabilityList(r),
	}
	switch l.Source = LeafSource(r.uint8()); l.Source {
	case SourceKeyPackage:
		l.Lifetime = Lifetime{NotBefore: r.uint64(), NotAfter: r.uint64()}
	case SourceUpdate:
	case SourceCommit:
		l.ParentHash = r.opaque()
	default:
		r.fail(Malformed, "leaf source %d is unknown", l.Source)
	}
	l.Extensions = readExtensions(r)
	l.signed = r.since(start)
	l.signature = r.opaque()
	l.raw = r.since(start)
	r.check(checkSize("a leaf", len(l.raw), MaxLeafNodeSize))
	return l
}

// verify runs the checks of RFC 9420, section 7.3 that involve no other leaf. The group ID and
// index are ignored for a leaf from a key package. Faults without a reason of their own are
// reported as invalid.
func (l *LeafNode) verify(suite Suite, groupID []byte, index uint32, invalid Reason) error {
	a, err := suite.algorithms()
	if err != nil {
		return err
	}
	if !a.validEncryptionKey(l.EncryptionKey) {
		return refuse(invalid, "a leaf's encryption key is not valid for the cipher suite")
	}
	own := requirements{credentials: []uint16{l.Credential.Type}}
	for _, e := range l.Extensions {
		if isDefaultExtension(e.Type) && e.Type != ExtensionApplicationID {
			return refuse(invalid, "extension %#04x is not allowed in a leaf", e.Type)
		}
		own.extensions = append(own.extensions, e.Type)
	}
	if err := own.check(l); err != nil {
		return err
	}
	var position []byte
	if l.Source != SourceKeyPackage {
		position = binary.BigEndian.AppendUint32(appendOpaque(nil, groupID), index)
	}
	if !a.verify(l.SignatureKey, l.signature, "LeafNodeTBS", l.signed, position) {
		return refuse(BadSignature, "a leaf's signature is invalid")
	}
	return nil
}
