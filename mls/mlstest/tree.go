package mlstest

import (
	"slices"
)

// tree is an immutable subtree.
type tree struct {
	first, width uint32 // the leaves that it covers
	left, right  *tree  // nil in a leaf
	hash         []byte

	client   *Client  // of a leaf
	value    []byte   // a LeafNode, or the key and parent hash of a ParentNode; nil if blank
	unmerged []uint32 // of a parent
}

func blankTree(first, width uint32) *tree {
	t := tree{first: first, width: width}
	if width > 1 {
		t.left, t.right = blankTree(first, width/2), blankTree(first+width/2, width/2)
	}
	return t.withHash()
}

// optional encodes the node as an optional value, with a prefix before its content.
func (t *tree) optional(prefix ...byte) []byte {
	switch {
	case t.value == nil:
		return []byte{0}
	case t.width == 1:
		return slices.Concat([]byte{1}, prefix, t.value)
	}
	return slices.Concat([]byte{1}, prefix, t.value, list(t.unmerged, u32))
}

func (t tree) withHash() *tree {
	if t.width == 1 {
		t.hash = hash([]byte{1}, u32(t.first), t.optional())
	} else {
		t.hash = hash([]byte{2}, t.optional(), Vector(t.left.hash), Vector(t.right.hash))
	}
	return &t
}

func (t *tree) encode() []byte {
	var b []byte
	end := 0
	t.walk(func(n *tree) {
		b = append(b, n.optional(byte(min(n.width, 2)))...)
		if n.value != nil {
			end = len(b)
		}
	})
	return Vector(b[:end])
}

// walk visits the nodes from left to right.
func (t *tree) walk(visit func(*tree)) {
	if t != nil {
		t.left.walk(visit)
		visit(t)
		t.right.walk(visit)
	}
}

// find returns the leftmost leaf of the client, or the leftmost blank leaf if c is nil.
func (t *tree) find(c *Client) (index uint32, found bool) {
	if t.width == 1 {
		return t.first, t.client == c
	}
	if index, found = t.left.find(c); found {
		return index, true
	}
	return t.right.find(c)
}

// resolution counts the nodes in the resolution, except for some leaves.
func (t *tree) resolution(except map[uint32]bool) (count int) {
	switch {
	case t.value == nil && t.width > 1:
		return t.left.resolution(except) + t.right.resolution(except)
	case t.value == nil || t.width == 1 && except[t.first]:
		return 0
	}
	for _, leaf := range t.unmerged {
		if !except[leaf] {
			count++
		}
	}
	return count + 1
}

// rewrite returns a tree in which change has modified each node from the root down to a leaf.
// change also receives the node's child that is not above the leaf, or nil at the leaf.
func (t tree) rewrite(leaf uint32, change func(n, copath *tree)) *tree {
	switch {
	case t.width == 1:
		change(&t, nil)
	case leaf < t.right.first:
		change(&t, t.right)
		t.left = t.left.rewrite(leaf, change)
	default:
		change(&t, t.left)
		t.right = t.right.rewrite(leaf, change)
	}
	return t.withHash()
}

// replace sets a leaf and blanks the nodes above it.
func (t *tree) replace(index uint32, c *Client, leaf []byte) *tree {
	return t.rewrite(index, func(n, _ *tree) {
		n.value, n.unmerged = nil, nil
		if n.width == 1 {
			n.client, n.value = c, leaf
		}
	})
}

func (t *tree) truncate() *tree {
	for t.width > 1 && t.right.resolution(nil) == 0 {
		t = t.left
	}
	return t
}

func (t *tree) add(c *Client, leaf []byte) (*tree, uint32) {
	index, found := t.find(nil)
	if !found {
		index = t.width
		t = &tree{width: 2 * t.width, left: t, right: blankTree(t.width, t.width)}
	}
	return t.rewrite(index, func(n, _ *tree) {
		if n.width == 1 {
			n.client, n.value = c, leaf
		} else if n.value != nil {
			n.unmerged = append(slices.Clone(n.unmerged), index)
		}
	}), index
}
