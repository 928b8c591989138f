package mls

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math/bits"
	"slices"
)

const (
	nodeTypeLeaf   = 1
	nodeTypeParent = 2
)

type parentNode struct {
	encryptionKey []byte
	parentHash    []byte
	unmerged      []uint32 // leaf indexes in increasing order
}

func (p *parentNode) append(b []byte) []byte {
	b = appendOpaque(appendOpaque(b, p.encryptionKey), p.parentHash)
	b = appendLength(b, 4*len(p.unmerged))
	for _, leaf := range p.unmerged {
		b = binary.BigEndian.AppendUint32(b, leaf)
	}
	return b
}

// node is blank if it has neither a leaf nor a parent. What it points to is shared between epochs
// and never changes.
type node struct {
	leaf   *LeafNode
	parent *parentNode
	hash   []byte // the tree hash of the subtree, or nil if it must be computed
}

func (n node) blank() bool { return n.leaf == nil && n.parent == nil }

// encryptionKey returns nil for a blank node.
func (n node) encryptionKey() []byte {
	switch {
	case n.leaf != nil:
		return n.leaf.EncryptionKey
	case n.parent != nil:
		return n.parent.encryptionKey
	}
	return nil
}

// tree is a ratchet tree whose number of leaves is a power of two. The tree of a Group has all its
// hashes, so reading it writes nothing. A commit changes a clone.
type tree struct {
	algorithms *algorithms
	nodes      []node
}

func parseTree(a *algorithms, b []byte) (*tree, error) {
	if err := checkSize("the ratchet tree", len(b), MaxTreeSize); err != nil {
		return nil, err
	}
	nodes, err := decode(b, func(r *reader) []node { return readList(r, "nodes", maxNodes, readNode) })
	if err != nil {
		return nil, err
	}
	if len(nodes) == 0 || nodes[len(nodes)-1].blank() {
		return nil, refuse(InvalidTree, "the tree is empty or ends with a blank node")
	}
	for x, n := range nodes {
		if !n.blank() && (n.leaf != nil) != nodeIndex(x).isLeaf() {
			return nil, refuse(InvalidTree, "node %d has the wrong type", x)
		}
	}
	t := &tree{algorithms: a, nodes: make([]node, 1<<bits.Len(uint(len(nodes)))-1)}
	copy(t.nodes, nodes)
	return t, t.checkLeafSize()
}

func readNode(r *reader) (n node) {
	if !r.present() {
		return n
	}
	switch nodeType := r.uint8(); nodeType {
	case nodeTypeLeaf:
		n.leaf = readLeaf(r)
	case nodeTypeParent:
		n.parent = &parentNode{
			encryptionKey: bytes.Clone(r.opaque()),
			parentHash:    bytes.Clone(r.opaque()),
			unmerged:      readList(r, "unmerged leaves", MaxLeaves, (*reader).uint32),
		}
	default:
		r.fail(Malformed, "node type %d is unknown", nodeType)
	}
	return n
}

func (t *tree) encode() []byte {
	end := len(t.nodes)
	for end > 0 && t.nodes[end-1].blank() {
		end--
	}
	var b []byte
	for _, n := range t.nodes[:end] {
		switch {
		case n.leaf != nil:
			b = append(append(b, 1, nodeTypeLeaf), n.leaf.raw...)
		case n.parent != nil:
			b = n.parent.append(append(b, 1, nodeTypeParent))
		default:
			b = append(b, 0)
		}
	}
	return appendOpaque(nil, b)
}

func (t *tree) clone() *tree    { return &tree{t.algorithms, slices.Clone(t.nodes)} }
func (t *tree) root() nodeIndex { return nodeIndex(len(t.nodes) / 2) }
func (t *tree) width() uint32   { return uint32(len(t.nodes)+1) / 2 }

// leaf returns nil if the leaf is blank or outside the tree.
func (t *tree) leaf(i uint32) *LeafNode {
	if i >= t.width() {
		return nil
	}
	return t.nodes[leafNodeIndex(i)].leaf
}

func (t *tree) leaves() iter.Seq2[uint32, *LeafNode] {
	return func(yield func(uint32, *LeafNode) bool) {
		for i := range t.width() {
			if leaf := t.leaf(i); leaf != nil && !yield(i, leaf) {
				return
			}
		}
	}
}

// directPath yields the ancestors of a leaf, from the bottom to the root.
func (t *tree) directPath(leaf uint32) iter.Seq[nodeIndex] {
	return func(yield func(nodeIndex) bool) {
		for x := leafNodeIndex(leaf); x != t.root(); {
			if x = x.parent(); !yield(x) {
				return
			}
		}
	}
}

// appendResolution appends the resolution of x (RFC 9420, section 4.1.1).
func (t *tree) appendResolution(list []nodeIndex, x nodeIndex) []nodeIndex {
	switch n := t.nodes[x]; {
	case n.leaf != nil:
		list = append(list, x)
	case n.parent != nil:
		list = append(list, x)
		for _, leaf := range n.parent.unmerged {
			list = append(list, leafNodeIndex(leaf))
		}
	case !x.isLeaf():
		list = t.appendResolution(t.appendResolution(list, x.left()), x.right())
	}
	return list
}

// replaceLeaf sets a leaf, which may be nil, and blanks its direct path.
func (t *tree) replaceLeaf(i uint32, leaf *LeafNode) {
	t.nodes[leafNodeIndex(i)] = node{leaf: leaf}
	for x := range t.directPath(i) {
		t.nodes[x] = node{}
	}
}

// truncate removes the right half of the tree for as long as that half has no members.
func (t *tree) truncate() {
	last := t.width() - 1
	for last > 0 && t.leaf(last) == nil {
		last--
	}
	t.nodes = t.nodes[:2<<bits.Len32(last)-1]
}

// addLeaves puts each leaf into the leftmost blank position, and returns the positions in
// increasing order.
func (t *tree) addLeaves(leaves []*LeafNode) ([]uint32, error) {
	var indexes []uint32
	unmerged := map[nodeIndex][]uint32{}
	i := uint32(0)
	for _, leaf := range leaves {
		for t.leaf(i) != nil {
			i++
		}
		if i == MaxLeaves {
			return nil, refuse(TooLarge, "more than %d leaves", MaxLeaves)
		}
		if i == t.width() {
			t.nodes = append(t.nodes, make([]node, len(t.nodes)+1)...)
		}
		t.nodes[leafNodeIndex(i)] = node{leaf: leaf}
		for x := range t.directPath(i) {
			t.nodes[x].hash = nil
			if t.nodes[x].parent != nil {
				unmerged[x] = append(unmerged[x], i)
			}
		}
		indexes = append(indexes, i)
	}
	// Copying each parent once, instead of once per leaf, keeps the work linear.
	for x, added := range unmerged {
		p := *t.nodes[x].parent
		p.unmerged = slices.Concat(p.unmerged, added)
		slices.Sort(p.unmerged)
		t.nodes[x].parent = &p
	}
	return indexes, nil
}

func (t *tree) checkLeafSize() error {
	size := 0
	for _, leaf := range t.leaves() {
		size += len(leaf.raw)
	}
	return checkSize("the list of all leaves", size, MaxTotalLeafSize)
}

// below returns the part of a sorted list of leaves that is in the subtree of x.
func below(leaves []uint32, x nodeIndex) []uint32 {
	first, end := x.leafRange()
	from, _ := slices.BinarySearch(leaves, first)
	to, _ := slices.BinarySearch(leaves, end)
	return leaves[from:to]
}

func containsSorted(leaves []uint32, leaf uint32) bool {
	_, found := slices.BinarySearch(leaves, leaf)
	return found
}

// withoutLeaves removes the nodes of a sorted list of leaves from a resolution.
func withoutLeaves(resolution []nodeIndex, leaves []uint32) []nodeIndex {
	return slices.DeleteFunc(resolution, func(x nodeIndex) bool { return x.isLeaf() && containsSorted(leaves, x.leaf()) })
}
