package router

import (
	"testing"

	"catbird/conversation"
)

func TestAnEditIsStoredWhateverItNames(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	createProtectedConvo(e)
	e.post(bob, "acceptConvo", obj{"convoId": group}).want(t, "")
	send := func(did string, edits int) response {
		return e.post(did, "sendMessage", obj{"convoId": group, "ciphertext": protectedMessage(), "epoch": 1, "edits": edits})
	}
	send(alice, -1).want(t, conversation.InvalidRequest)
	const commit, ofAlice, unknown = 1, 2, 99
	for _, did := range []string{alice, bob} {
		for _, seq := range []int{commit, ofAlice, unknown} {
			send(did, seq).want(t, "")
		}
	}
	// Bob would be allowed to delete a message that is gone.
	e.post(bob, "deleteMessages", obj{"convoId": group, "seqs": []int{ofAlice}}).want(t, conversation.NotAuthorized)
}
