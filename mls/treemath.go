package mls

import "math/bits"

// nodeIndex is a position in the array representation of a tree (RFC 9420, appendix C). Leaves
// have even positions.
type nodeIndex uint32

func leafNodeIndex(leaf uint32) nodeIndex { return nodeIndex(2 * leaf) }

func (x nodeIndex) isLeaf() bool { return x%2 == 0 }
func (x nodeIndex) leaf() uint32 { return uint32(x / 2) }
func (x nodeIndex) level() int   { return bits.TrailingZeros32(^uint32(x)) }

func (x nodeIndex) left() nodeIndex  { return x - 1<<(x.level()-1) }
func (x nodeIndex) right() nodeIndex { return x + 1<<(x.level()-1) }

func (x nodeIndex) parent() nodeIndex  { return (x | 1<<x.level()) &^ (2 << x.level()) }
func (x nodeIndex) sibling() nodeIndex { return x ^ 2<<x.level() }

// leafRange returns the first leaf below x, and the leaf after the last one.
func (x nodeIndex) leafRange() (first, end uint32) {
	count := uint32(1) << x.level()
	first = (uint32(x) + 1 - count) / 2
	return first, first + count
}
