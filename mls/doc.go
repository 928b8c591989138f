// Package mls implements the public part of Messaging Layer Security (RFC 9420): everything that a
// delivery service can verify without the secrets of a group.
//
// A [Group] is the public state of one epoch. Create it from a GroupInfo, then apply each commit:
//
//	info, err := mls.ParseGroupInfo(groupInfo)
//	group, err := mls.NewGroup(info, nil)
//	next, commit, err := group.ApplyCommit(message, nil, time.Now())
//
// Commits and proposals must be sent as a PublicMessage. Cipher suites 1, 2, 3, 5 and 7 are
// supported. Every error is an [*Error] with a named [Reason].
//
// The package cannot verify confirmation tags, membership tags, encrypted path secrets or the
// content of a Welcome. It does not authenticate credentials or decide who may make a change: the
// caller does that, using the returned [Commit].
//
// Functions copy what they keep of their input. Returned values share memory with each other and
// must not be modified. They are safe for concurrent use.
package mls
