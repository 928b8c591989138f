package mls

import (
	"bytes"
	"time"
)

// KeyPackage contains the keys with which a client can be added to a group.
type KeyPackage struct {
	Suite      Suite
	InitKey    []byte
	Leaf       *LeafNode
	Extensions []Extension

	signed, signature, ref []byte
}

// ParseKeyPackage decodes a KeyPackage, with or without an MLSMessage around it. Call
// [KeyPackage.Verify] to validate it.
func ParseKeyPackage(b []byte) (*KeyPackage, error) {
	b = unwrap(b, wireKeyPackage)
	if err := checkSize("the key package", len(b), MaxKeyPackageSize); err != nil {
		return nil, err
	}
	return decode(bytes.Clone(b), readKeyPackage)
}

func readKeyPackage(r *reader) *KeyPackage {
	start := r.rest
	r.version()
	k := &KeyPackage{Suite: readSuite(r), InitKey: r.opaque(), Leaf: readLeaf(r), Extensions: readExtensions(r)}
	k.signed = r.since(start)
	k.signature = r.opaque()
	raw := r.since(start)
	r.check(checkSize("a key package", len(raw), MaxKeyPackageSize))
	if r.err == nil {
		k.ref = suites[k.Suite].refHash("MLS 1.0 KeyPackage Reference", raw)
	}
	return k
}

// Ref returns the KeyPackageRef, by which a Welcome names its recipients.
func (k *KeyPackage) Ref() []byte { return k.ref }

// Verify runs the checks of RFC 9420, sections 7.3 and 10.1 that do not depend on a group. It
// ignores the lifetime if now is the zero time.
func (k *KeyPackage) Verify(now time.Time) error {
	a, err := k.Suite.algorithms()
	switch {
	case err != nil:
		return err
	case k.Leaf.Source != SourceKeyPackage:
		return refuse(InvalidKeyPackage, "the leaf's source is not key_package")
	case !a.validEncryptionKey(k.InitKey):
		return refuse(InvalidKeyPackage, "the init key is not valid for the cipher suite")
	case bytes.Equal(k.InitKey, k.Leaf.EncryptionKey):
		return refuse(InvalidKeyPackage, "the init key equals the leaf's encryption key")
	}
	own := requirements{suite: k.Suite}
	for _, e := range k.Extensions {
		own.extensions = append(own.extensions, e.Type)
	}
	if err := own.check(k.Leaf); err != nil {
		return err
	}
	if err := k.Leaf.Lifetime.check(now); err != nil {
		return err
	}
	if err := k.Leaf.verify(k.Suite, nil, 0, InvalidKeyPackage); err != nil {
		return err
	}
	if !a.verify(k.Leaf.SignatureKey, k.signature, "KeyPackageTBS", k.signed) {
		return refuse(BadSignature, "the key package's signature is invalid")
	}
	return nil
}
