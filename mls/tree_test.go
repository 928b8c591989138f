package mls

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"slices"
	"testing"
)

func TestUnmergedLeaves(t *testing.T) {
	for name, c := range map[string]struct {
		root, between []uint32
		want          Reason
	}{
		"valid":                 {[]uint32{1, 2}, []uint32{1}, ""},
		"missing in between":    {[]uint32{1}, nil, InvalidTree},
		"blank":                 {[]uint32{3}, nil, InvalidTree},
		"outside the tree":      {[]uint32{1 << 31}, nil, InvalidTree},
		"outside the subtree":   {nil, []uint32{2}, InvalidTree},
		"twice":                 {[]uint32{2, 2}, nil, InvalidTree},
		"in a decreasing order": {[]uint32{2, 1}, []uint32{1}, InvalidTree},
	} {
		key, leaf := slices.Repeat([]byte{9}, 32), node{leaf: &LeafNode{}}
		tr := tree{suites[1], []node{
			leaf, {parent: &parentNode{key, nil, c.between}}, leaf, {parent: &parentNode{key, nil, c.root}}, leaf, {}, {},
		}}
		err := tr.verifyParent(1)
		if err == nil {
			err = tr.verifyParent(3)
		}
		if ReasonOf(err) != c.want {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestTreeShape(t *testing.T) {
	for name, encoded := range map[string][]byte{
		"empty":                     {0},
		"blank node at the end":     {1, 0},
		"parent in a leaf position": {5, 1, nodeTypeParent, 0, 0, 0},
	} {
		if _, err := parseTree(suites[1], encoded); ReasonOf(err) != InvalidTree {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestFullTree(t *testing.T) {
	leaf := &LeafNode{raw: make([]byte, MaxTotalLeafSize/MaxLeaves)}
	tr := tree{suites[1], make([]node, 1)}
	_, err := tr.addLeaves(slices.Repeat([]*LeafNode{leaf}, MaxLeaves))
	noError(t, err)
	noError(t, tr.checkLeafSize())
	if _, err := tr.addLeaves([]*LeafNode{leaf}); ReasonOf(err) != TooLarge {
		t.Errorf("one more leaf: got %v", err)
	}
	leaf.raw = append(leaf.raw, 0)
	if err := tr.checkLeafSize(); ReasonOf(err) != TooLarge {
		t.Errorf("larger leaves: got %v", err)
	}
}

func TestSmallOrderX25519(t *testing.T) {
	private, err := ecdh.X25519().GenerateKey(nil)
	noError(t, err)
	for point := range smallOrderX25519 {
		for range 2 {
			point[31] ^= 0x80
			public, err := ecdh.X25519().NewPublicKey(point[:])
			noError(t, err)
			if _, err := private.ECDH(public); err == nil || suites[1].validEncryptionKey(point[:]) {
				t.Errorf("%x does not have a small order, or is accepted", point)
			}
		}
	}
}

// With a key of small order, anybody can sign: the base point with the scalar 1 is a valid
// signature for at least one in eight messages.
func TestSmallOrderEd25519(t *testing.T) {
	signature := slices.Concat([]byte{0x58}, slices.Repeat([]byte{0x66}, 31), []byte{1}, make([]byte, 31))
	for key := range smallOrderEd25519 {
		content := []byte{0}
		for !ed25519.Verify(key[:], labeled("test", content), signature) {
			if content[0]++; content[0] == 0 {
				t.Fatalf("%x does not have a small order", key)
			}
		}
		if suites[1].verify(key[:], signature, "test", content) {
			t.Errorf("a signature of %x is accepted", key)
		}
	}
}
