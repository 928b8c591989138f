// Package mlstest builds signed MLS messages for tests and benchmarks, with cipher suites 1 and 2.
// Tags and encrypted secrets are random bytes, so a delivery service accepts the messages, but a
// real client does not.
//
//	alice, bob := mlstest.NewClient(1, "alice"), mlstest.NewClient(1, "bob")
//	group := mlstest.NewGroup([]byte("id"), alice)
//	info := group.GroupInfo(true) // with the tree
//
//	added := group.Commit(alice, mlstest.Change{Add: []*mlstest.KeyPackage{bob.KeyPackage()}})
//	// Send added.Message, added.Welcome and added.Next.GroupInfo(false).
//
//	forged := added.Next.Commit(bob, mlstest.Change{Hooks: []mlstest.Hook{mlstest.Flip(mlstest.Signature)}})
//
// A [Group] never changes, so a test can build several commits for one epoch. The package validates
// nothing, and shares no logic with package mls, so that each tests the other. It panics on misuse.
package mlstest
