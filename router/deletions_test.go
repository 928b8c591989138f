package router

import (
	"testing"

	"catbird/conversation"
)

func TestInvalidDeletionsAndExpiries(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	for _, seqs := range []any{nil, []int{}, []int{1, 0}, []string{"one"}, make([]int, conversation.MaxDeletions+1)} {
		e.post(alice, "deleteMessages", obj{"convoId": group, "seqs": seqs}).want(t, conversation.InvalidRequest)
	}
	e.post(alice, "deleteMessages", obj{"convoId": group, "seqs": []int{1}, "notify": []string{"bob"}}).want(t, conversation.InvalidRequest)
	for _, seconds := range []int{0, -1} {
		e.post(alice, "sendMessage", obj{"convoId": group, "ciphertext": []byte("a"), "epoch": 0, "expiresIn": seconds}).want(t, conversation.InvalidRequest)
	}
}

func TestOnlyAdminDeletesMessagesOfOthers(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	createProtectedConvo(e)
	e.post(bob, "acceptConvo", obj{"convoId": group}).want(t, "")
	for _, did := range []string{alice, bob} {
		e.post(did, "sendMessage", obj{"convoId": group, "ciphertext": protectedMessage(), "epoch": 1}).want(t, "")
	}
	e.post(bob, "deleteMessages", obj{"convoId": group, "seqs": []int{2}}).want(t, conversation.NotAuthorized)
	e.post(alice, "deleteMessages", obj{"convoId": group, "seqs": []int{1}}).want(t, conversation.NotAuthorized)
	e.post(alice, "deleteMessages", obj{"convoId": group, "seqs": []int{3, 3}}).want(t, "")
}

func TestOnlyAdminDeletesAllOfAnAuthor(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	createProtectedConvo(e)
	e.post(bob, "acceptConvo", obj{"convoId": group}).want(t, "")
	const until = "2100-01-01T00:00:00Z"
	for _, in := range []obj{
		{"author": bob},
		{"author": "bob", "until": until},
		{"author": bob, "until": until, "seqs": []int{1}},
		{"author": bob, "until": until, "sinceSeq": -1},
	} {
		in["convoId"] = group
		e.post(alice, "deleteMessages", in).want(t, conversation.InvalidRequest)
	}
	e.post(bob, "deleteMessages", obj{"convoId": group, "author": alice, "until": until}).want(t, conversation.NotAuthorized)
	e.post(alice, "deleteMessages", obj{"convoId": group, "author": bob, "until": until}).want(t, "")
}
