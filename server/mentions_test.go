package server_test

import (
	"errors"
	"slices"
	"testing"

	catbird "catbird/clients/go"
	"catbird/events/push"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

func TestMentionsPassAMuteOnASingleNode(t *testing.T) {
	tier.More(t)
	t.Parallel()
	mentionAtEachNode(t, []string{"DATA_DIR=" + sqlitetest.Dir(t)}, "a")
}

// At most one of the nodes owns the conversation.
func TestMentionsPassAMuteInACluster(t *testing.T) {
	tier.More(t)
	t.Parallel()
	mentionAtEachNode(t, []string{"DATABASE_URL=" + servers.Postgres(t), "ENABLE_ACTOR_SYSTEM=true"}, "a", "b")
}

func mentionAtEachNode(t *testing.T, env []string, nodes ...string) {
	t.Helper()
	webhook := newRecordingWebhook(t)
	c := harness.StartProcesses(t, harness.Config{Env: slices.Concat(env, webhook.env)}, nodes...)
	api := c.Client(t, nodes[0])
	g := harness.NewAcceptedGroup(t, api, 3+len(nodes))
	sender, total, unnamed, named := g.Members[0], g.Members[1], g.Members[2], g.Members[3:]
	err := api.As(total).MuteConvo(t.Context(), g.ID)
	for _, did := range g.Members[2:] {
		err = errors.Join(err, api.As(did).MuteConvoExceptMentions(t.Context(), g.ID))
	}
	post := func(node string, silent bool, notify ...string) (catbird.SendResult, error) {
		message := catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("hello"), Silent: silent, Notify: notify}
		return c.Client(t, node).As(sender).SendMessage(t.Context(), message)
	}
	if _, silentErr := post(nodes[0], true, unnamed); err != nil || silentErr != nil {
		t.Fatal(err, silentErr)
	}
	for _, bad := range [][]string{{"bob.test"}, slices.Repeat([]string{unnamed}, 21)} {
		if _, err := post(nodes[0], false, bad...); err == nil {
			t.Errorf("notify %v was accepted", bad)
		}
	}
	var want []push.Notification
	for i, node := range nodes {
		sent, err := post(node, false, total, named[i], "did:plc:stranger")
		if err != nil {
			t.Fatal(err)
		}
		want = append(want, push.Notification{DID: named[i], ConvoID: g.ID, Seq: sent.Seq, Unread: int64(len(nodes))})
	}
	webhook.expect(t, want...)
}
