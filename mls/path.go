package mls

import (
	"bytes"
	"slices"
)

// maxPathNodes is the longest direct path that 32-bit leaf indexes allow.
const maxPathNodes = 32

type updatePath struct {
	leaf  *LeafNode
	nodes []pathNode
}

type pathNode struct {
	encryptionKey []byte
	ciphertexts   int
}

func readPath(r *reader) *updatePath {
	return &updatePath{
		leaf: readLeaf(r),
		nodes: readList(r, "path nodes", maxPathNodes, func(r *reader) pathNode {
			return pathNode{bytes.Clone(r.opaque()), len(readList(r, "path secrets", MaxLeaves, skipCiphertext))}
		}),
	}
}

// mergePath validates the shape and parent hash of the sender's path, and writes it into the tree
// (RFC 9420, section 7.5). Leaves that the same commit added receive no path secret.
func (t *tree) mergePath(sender uint32, path *updatePath, added []uint32) error {
	copath, err := t.matchPath(sender, path, added)
	if err != nil {
		return err
	}
	t.replaceLeaf(sender, path.leaf)
	var parentHash []byte
	for i, child := range slices.Backward(copath) {
		p := &parentNode{encryptionKey: path.nodes[i].encryptionKey, parentHash: parentHash}
		t.nodes[child.parent()].parent = p
		parentHash = t.parentHash(p, child)
	}
	if !bytes.Equal(path.leaf.ParentHash, parentHash) {
		return refuse(BadParentHash, "the parent hash of the sender's leaf does not match the path")
	}
	return nil
}

// matchPath compares the path with the sender's filtered direct path, and returns the copath child
// of each node.
func (t *tree) matchPath(sender uint32, path *updatePath, added []uint32) ([]nodeIndex, error) {
	var copath, resolution []nodeIndex
	var recipients []int
	for x := leafNodeIndex(sender); x != t.root(); x = x.parent() {
		if resolution = t.appendResolution(resolution[:0], x.sibling()); len(resolution) > 0 {
			copath = append(copath, x.sibling())
			recipients = append(recipients, len(withoutLeaves(resolution, added)))
		}
	}
	if len(path.nodes) != len(copath) {
		return nil, refuse(InvalidPath, "the path has %d nodes instead of %d", len(path.nodes), len(copath))
	}
	for i, n := range path.nodes {
		if n.ciphertexts != recipients[i] {
			return nil, refuse(InvalidPath, "path node %d has %d secrets instead of %d", i, n.ciphertexts, recipients[i])
		}
		if !t.algorithms.validEncryptionKey(n.encryptionKey) {
			return nil, refuse(InvalidPath, "the key of path node %d is not valid for the cipher suite", i)
		}
	}
	return copath, nil
}

// checkFreshKeys checks that the path reuses no key of the tree, not even of a node that the commit
// replaces.
func (t *tree) checkFreshKeys(path *updatePath) error {
	keys := keySet{string(path.leaf.EncryptionKey): true}
	for _, n := range path.nodes {
		keys.add(n.encryptionKey)
	}
	for x, n := range t.nodes {
		if !n.blank() && keys[string(n.encryptionKey())] {
			return refuse(DuplicateKey, "the key of node %d is used again", x)
		}
	}
	return nil
}
