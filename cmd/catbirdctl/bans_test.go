package main

import (
	"slices"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/server/config"
	"catbird/test/harness"
)

// On PostgreSQL, the account uses another node than the operator, and there is no Redis.
func TestBans(t *testing.T) {
	t.Parallel()
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		m := newModerated(t, database)
		ctx, api, device := t.Context(), m.api, m.sender+"#phone"
		second := func(name string) *catbird.Client {
			return harness.Client(t, nil, startModerated(t, database, func(c *config.Config) { c.Cluster.NodeName = name }).URL)
		}
		shared := strings.HasSuffix(t.Name(), "postgres")
		if shared {
			api = second("second")
		}
		const suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
		m.expect(api.As(m.sender).PublishKeyPackage(ctx, catbird.PublishKeyPackage{KeyPackage: []byte("k"), CipherSuite: suite}), "", "publish")
		sockets := []*harness.Subscriber{harness.Subscribe(t, api, m.sender), harness.Subscribe(t, api, device)}

		m.tool([]string{"ban", " https://bsky.app/profile/" + m.sender + "/post/1\n", "--reason", "spam"}, m.sender+" is banned")
		m.tool([]string{"ban", device}, m.sender+" is banned")
		m.tool([]string{"bans"}, m.sender, "spam")
		for _, s := range sockets {
			for open := true; open; {
				_, open = s.Next()
			}
		}
		_, err := api.As(m.sender).SendMessage(ctx, catbird.SendMessage{ConvoID: m.convo, Ciphertext: []byte("x")})
		m.expect(err, conversation.AccountBanned, "send")
		_, err = api.As(device).GetConvos(ctx, 1, "")
		m.expect(err, conversation.AccountBanned, "a DID with a fragment")
		_, err = api.As(m.third).CreateConvo(ctx, catbird.CreateConvo{GroupID: "aa", CipherSuite: suite, InitialMembers: []string{device}})
		m.expect(err, conversation.KeyPackageNotFound, "invite")
		if found, err := api.As(m.third).GetKeyPackages(ctx, []string{m.sender}, ""); err != nil || !slices.Equal(found.Missing, []string{m.sender}) {
			t.Errorf("key packages: got %v, %v", found, err)
		}
		if shared {
			_, err = second("third").As(m.sender).GetConvos(ctx, 1, "")
			m.expect(err, conversation.AccountBanned, "the first request at a new node")
		}

		m.tool([]string{"unban", "at://" + m.sender}, "no longer banned")
		m.tool([]string{"unban", m.sender}, "was not banned")
		harness.Await(t, "the end of the ban", func() bool {
			_, err := api.As(m.sender).GetEpoch(ctx, m.convo)
			return err == nil
		})
		for _, text := range []string{"", "..", "alice", "@alice.example.org"} {
			if code, _, errs := runTool(t, "--node", "https://"+m.node.InternalAddr(), "ban", text); code != exitFailure || !strings.Contains(errs, "DID") {
				t.Errorf("ban %q: exit code %d, %s", text, code, errs)
			}
		}
		m.tool([]string{"bans"}, "No account")
	})
}
