package main

import (
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

const (
	listedAccount  = "did:plc:listed"
	allowedAccount = "did:plc:allowed"
)

func private(c *config.Config) {
	c.Moderation.Private, c.Moderation.Contact = new(config.Switch(true)), " @operator.example\n"
}

// expectOutput runs a command at a node. Its standard error must contain warning, and be empty without one.
func expectOutput(t *testing.T, n *harness.Node, command string, wantCode int, want, warning string) {
	t.Helper()
	code, out, errs := runTool(t, append([]string{"--node", "https://" + n.InternalAddr()}, strings.Fields(command)...)...)
	if code != wantCode || !strings.Contains(out, want) || !strings.Contains(errs, warning) || warning == "" && errs != "" {
		t.Fatalf("%s: got the exit code %d, %q and %q; want %d, %q and %q", command, code, out, errs, wantCode, want, warning)
	}
}

func awaitAnswer(t *testing.T, api *catbird.Client, did string, want conversation.Code) (err error) {
	t.Helper()
	harness.Await(t, did+" to get "+string(want), func() bool {
		_, err = api.As(did).GetConvos(t.Context(), 1, "")
		return catbird.NameOf(err) == want && (want != "" || err == nil)
	})
	return err
}

// On PostgreSQL, the accounts use another node than the operator, and there is no Redis.
func TestPrivateService(t *testing.T) {
	t.Parallel()
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		start := func(name string) *harness.Node {
			return startModerated(t, database, private, func(c *config.Config) { c.Cluster.NodeName, c.Moderation.AllowedAccounts = name, listedAccount })
		}
		n := start("first")
		api := harness.Client(t, nil, n.URL)
		if strings.HasSuffix(t.Name(), "postgres") {
			api = harness.Client(t, nil, start("second").URL)
		}
		if err := awaitAnswer(t, api, allowedAccount, conversation.AccountNotAllowed); !strings.Contains(err.Error(), "ask @operator.example to") {
			t.Errorf("the error does not say whom to ask: %v", err)
		}
		invite := func(id string) conversation.Code {
			_, err := api.As(listedAccount).CreateConvo(t.Context(), catbird.CreateConvo{
				GroupID: id, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519", InitialMembers: []string{allowedAccount},
			})
			return catbird.NameOf(err)
		}
		if got := invite("a1"); got != conversation.KeyPackageNotFound {
			t.Errorf("inviting an account that is not allowed: got %q", got)
		}

		expectOutput(t, n, "allow alice https://bsky.app/profile/"+allowedAccount, exitFailure, allowedAccount+" is allowed", `"alice" is not a DID`)
		expectOutput(t, n, "allowed", exitOK, "is private", "")
		_ = awaitAnswer(t, api, allowedAccount, "")
		if got := invite("a2"); got != "" {
			t.Errorf("inviting an allowed account: got %q", got)
		}
		sockets := []*harness.Subscriber{harness.Subscribe(t, api, allowedAccount+"#phone"), harness.Subscribe(t, api, listedAccount)}

		expectOutput(t, n, "disallow "+allowedAccount+" "+listedAccount, exitOK, listedAccount+" is no longer allowed", "")
		expectOutput(t, n, "disallow did:plc:typo", exitOK, "did:plc:typo was not allowed", "")
		expectOutput(t, n, "allowed", exitOK, "is private, and no account is allowed", "")
		for _, s := range sockets {
			for open := true; open; {
				_, open = s.Next()
			}
		}
		for _, did := range []string{allowedAccount, listedAccount, "did:plc:stranger"} {
			_ = awaitAnswer(t, api, did, conversation.AccountNotAllowed)
		}
		if page, err := api.As(listedAccount).ExportAccount(t.Context(), 0, ""); err != nil || len(page.Records) == 0 {
			t.Errorf("the export of a disallowed account: got %v, %v", page, err)
		}

		expectOutput(t, n, "ban "+listedAccount, exitOK, listedAccount+" is banned", "")
		expectOutput(t, n, "allow "+listedAccount, exitOK, "is allowed", "until you unban it")
		expectOutput(t, n, "ban did:plc:typo", exitOK, "did:plc:typo is banned", "did:plc:typo is unknown")
		for _, did := range []string{listedAccount, "did:plc:typo"} {
			_ = awaitAnswer(t, api, did, conversation.AccountBanned)
		}

		expectOutput(t, n, "allow "+allowedAccount, exitOK, "is allowed", "")
		expectOutput(t, n, "erase --yes "+allowedAccount, exitOK, "is erased", "")
		_ = awaitAnswer(t, api, allowedAccount, "")
	})
}

func TestPublicNodesAreNamed(t *testing.T) {
	t.Parallel()
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	open := startModerated(t, database, harness.InCluster("open", redis))
	closed := startModerated(t, database, private, harness.InCluster("closed", redis, open.GossipAddr()))
	const secret = " --secret " + harness.ClusterSecret
	expectOutput(t, open, "disallow "+allowedAccount+secret, exitOK, "was not allowed", "the service is public")
	expectOutput(t, open, "allowed"+secret, exitOK, "The service is public", "")
	_ = awaitAnswer(t, harness.Client(t, nil, open.URL), allowedAccount, "")
	harness.Await(t, "a warning about the public node", func() bool {
		_, _, errs := runTool(t, "--node", "https://"+closed.InternalAddr(), "--secret", harness.ClusterSecret, "allowed")
		return strings.Contains(errs, "the node open ignores the list") && !strings.Contains(errs, "closed")
	})
}
