package mls

import "bytes"

// VerifyOtherTree validates a tree without comparing its hash, which a fuzzer cannot match.
func (g *Group) VerifyOtherTree(encoded []byte) error {
	t, err := parseTree(g.tree.algorithms, encoded)
	if err != nil {
		return err
	}
	return t.verify(g.context, g.required)
}

// VerifyEncodedTree validates the group's tree without using cached hashes.
func (g *Group) VerifyEncodedTree() error {
	t, err := parseTree(g.tree.algorithms, g.Tree())
	if err != nil {
		return err
	}
	if !bytes.Equal(t.hash(t.root()), g.context.TreeHash) {
		return refuse(InvalidTree, "the cached tree hash is stale")
	}
	return t.verify(g.context, g.required)
}
