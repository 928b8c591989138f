package mls

import (
	"encoding/binary"
	"slices"
)

// hash returns the tree hash of the subtree of x (RFC 9420, section 7.8), and caches it.
func (t *tree) hash(x nodeIndex) []byte {
	n := &t.nodes[x]
	switch {
	case n.hash != nil:
	case x.isLeaf():
		n.hash = t.hashLeaf(x.leaf(), n.leaf)
	default:
		n.hash = t.hashParent(n.parent, t.hash(x.left()), t.hash(x.right()))
	}
	return n.hash
}

func (t *tree) hashLeaf(index uint32, leaf *LeafNode) []byte {
	b := binary.BigEndian.AppendUint32([]byte{nodeTypeLeaf}, index)
	if leaf == nil {
		return t.algorithms.hash(append(b, 0))
	}
	return t.algorithms.hash(append(b, 1), leaf.raw)
}

func (t *tree) hashParent(p *parentNode, left, right []byte) []byte {
	b := append(make([]byte, 0, 160), nodeTypeParent, 0)
	if p != nil {
		b[1] = 1
		b = p.append(b)
	}
	return t.algorithms.hash(appendOpaque(appendOpaque(b, left), right))
}

// hashWithout returns the tree hash that x had before the leaves in a sorted list were added.
func (t *tree) hashWithout(x nodeIndex, leaves []uint32) []byte {
	leaves = below(leaves, x)
	if len(leaves) == 0 {
		return t.hash(x)
	}
	if x.isLeaf() {
		return t.hashLeaf(x.leaf(), nil)
	}
	p := t.nodes[x].parent
	if p != nil {
		unmerged := slices.DeleteFunc(slices.Clone(p.unmerged), func(leaf uint32) bool { return containsSorted(leaves, leaf) })
		p = &parentNode{p.encryptionKey, p.parentHash, unmerged}
	}
	return t.hashParent(p, t.hashWithout(x.left(), leaves), t.hashWithout(x.right(), leaves))
}

// parentHash returns the hash that links p to the child that is not copathChild (RFC 9420,
// section 7.9).
func (t *tree) parentHash(p *parentNode, copathChild nodeIndex) []byte {
	b := appendOpaque(appendOpaque(nil, p.encryptionKey), p.parentHash)
	return t.algorithms.hash(appendOpaque(b, t.hashWithout(copathChild, p.unmerged)))
}
