package mls

import (
	"bytes"
	"slices"
)

// verify validates a tree as a new member does (RFC 9420, section 12.4.3.1), except for lifetimes.
// Signatures are checked last because they cost the most.
func (t *tree) verify(c GroupContext, required requirements) error {
	for x, n := range t.nodes {
		if n.parent != nil {
			if err := t.verifyParent(nodeIndex(x)); err != nil {
				return err
			}
		}
	}
	if err := t.checkUniqueKeys(nil); err != nil {
		return err
	}
	for i, n := range t.nodes {
		if x := nodeIndex(i); n.parent != nil && !t.linksToParent(x.left()) && !t.linksToParent(x.right()) {
			return refuse(BadParentHash, "no descendant has the parent hash of node %d", x)
		}
	}
	if err := t.checkCapabilities(required); err != nil {
		return err
	}
	for i, leaf := range t.leaves() {
		if err := leaf.verify(c.Suite, c.GroupID, i, InvalidTree); err != nil {
			return err
		}
	}
	return nil
}

// verifyParent checks the key and the unmerged leaves of a parent node.
func (t *tree) verifyParent(x nodeIndex) error {
	p := t.nodes[x].parent
	if !t.algorithms.validEncryptionKey(p.encryptionKey) {
		return refuse(InvalidTree, "the key of node %d is not valid for the cipher suite", x)
	}
	first, end := x.leafRange()
	for _, leaf := range p.unmerged {
		if leaf < first || leaf >= end || t.leaf(leaf) == nil {
			return refuse(InvalidTree, "the unmerged leaves of node %d are not its members in increasing order", x)
		}
		first = leaf + 1
		for y := leafNodeIndex(leaf).parent(); y != x; y = y.parent() {
			if between := t.nodes[y].parent; between != nil && !containsSorted(between.unmerged, leaf) {
				return refuse(InvalidTree, "leaf %d is unmerged at node %d, but not at node %d", leaf, x, y)
			}
		}
	}
	return nil
}

// linksToParent reports whether the parent of child is parent-hash valid with respect to a node in
// the resolution of child (RFC 9420, section 7.9.2).
func (t *tree) linksToParent(child nodeIndex) bool {
	p := t.nodes[child.parent()].parent
	// verifyParent has established that the resolution contains all of p's unmerged leaves below child.
	merged := withoutLeaves(t.appendResolution(nil, child), p.unmerged)
	if len(merged) != 1 {
		return false
	}
	want := t.parentHash(p, child.sibling())
	if n := t.nodes[merged[0]]; n.leaf != nil {
		return bytes.Equal(n.leaf.ParentHash, want)
	}
	return bytes.Equal(t.nodes[merged[0]].parent.parentHash, want)
}

// keySet contains public keys of one kind.
type keySet map[string]bool

// add reports whether the key is new.
func (s keySet) add(key []byte) bool {
	if s[string(key)] {
		return false
	}
	s[string(key)] = true
	return true
}

// checkUniqueKeys checks that no two nodes share a key. Nodes that are unchanged since the valid
// tree before, which may be nil, are not compared with each other.
func (t *tree) checkUniqueKeys(before *tree) error {
	unchanged := func(x int) bool {
		return before != nil && x < len(before.nodes) &&
			t.nodes[x].leaf == before.nodes[x].leaf && t.nodes[x].parent == before.nodes[x].parent
	}
	encryption, signature := keySet{}, keySet{}
	for x, n := range t.nodes {
		if !n.blank() && !unchanged(x) &&
			(!encryption.add(n.encryptionKey()) || n.leaf != nil && !signature.add(n.leaf.SignatureKey)) {
			return refuse(DuplicateKey, "node %d shares a key with another node", x)
		}
	}
	for x, n := range t.nodes {
		if !n.blank() && unchanged(x) &&
			(encryption[string(n.encryptionKey())] || n.leaf != nil && signature[string(n.leaf.SignatureKey)]) {
			return refuse(DuplicateKey, "node %d shares a key with a new node", x)
		}
	}
	return nil
}

// checkCapabilities checks that every leaf meets the requirements and supports the credential types
// of all other leaves.
func (t *tree) checkCapabilities(required requirements) error {
	required.credentials = slices.Clone(required.credentials)
	for _, leaf := range t.leaves() {
		if slices.Contains(required.credentials, leaf.Credential.Type) {
			continue
		}
		if len(required.credentials) == 2*MaxCapabilities {
			return refuse(MissingCapability, "more credential types are in use than a leaf can support")
		}
		required.credentials = append(required.credentials, leaf.Credential.Type)
	}
	for _, leaf := range t.leaves() {
		if err := required.check(leaf); err != nil {
			return err
		}
	}
	return nil
}
