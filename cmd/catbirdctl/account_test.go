package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// register registers a device of did, and returns a client of that device at n.
func register(t *testing.T, n *harness.Node, did, device string) *catbird.Client {
	t.Helper()
	c := harness.Client(t, func(c *catbird.Config) { c.DeviceID = device }, n.URL)
	packages := []catbird.NewKeyPackage{{KeyPackage: []byte(did + device), CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"}}
	_, err := c.As(did).PublishKeyPackages(t.Context(), packages, false)
	must(t, err)
	return c
}

func TestAccountShowsWhatEachNodeHas(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(map[string]int{"/secret-phone": 201, "/secret-laptop": 403, "/secret-tablet": 410}[r.URL.Path])
		_, _ = io.WriteString(w, `{"reason":"BadJwtToken"}`)
	}))
	defer service.Close()
	database := harness.Postgres(servers.Postgres(t))
	nodes := harness.StartCluster(t, servers.Redis(t), func(c *config.Config) {
		database(c)
		c.Push.Web, c.Push.AllowHosts = true, []string{"127.0.0.1"}
	}, "a", "b")
	api := harness.Client(t, nil, nodes[0].URL)
	g := harness.NewAcceptedGroup(t, api, 2)
	alice, bob := g.Members[0], g.Members[1]
	for _, device := range []string{"phone", "laptop", "tablet"} {
		c := register(t, nodes[0], bob, device)
		s, err := harness.NewPushSubscription(t.Context(), c.As(bob), service.URL+"/secret-"+device)
		must(t, err, c.As(bob).PutPushSubscription(t.Context(), s))
	}
	harness.Subscribe(t, register(t, nodes[1], bob, "phone"), bob)
	harness.Subscribe(t, api, bob)
	var out string
	want := regexp.MustCompile(`(?ms)^laptop +- +20\S+ +- +127.0.0.1; refused at \S+: status 403: BadJwtToken$.` +
		`^phone +- +20\S+ +b +127.0.0.1; sent at \S+$.^tablet +- +20\S+ +- +no subscription .its push service ended one.; gone at .*` +
		`without a registered device is connected to a\..*^` + g.ID + ` +20\S+ +[1-9]\d* +a group$`)
	defer func() { t.Log(out) }()
	harness.Await(t, "the answers of the push service", func() bool {
		_, err := api.As(alice).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")})
		must(t, err)
		_, out, _ = runTool(t, "account", " at://"+bob, "--node=https://"+nodes[1].InternalAddr())
		return want.MatchString(out)
	})
	if _, text, _ := runTool(t, "account", bob, "--json", "--node=https://"+nodes[0].InternalAddr()); !strings.Contains(text, `"pushHost"`) || strings.Contains(text+out, "secret-") {
		t.Errorf("the output must have the host of an endpoint, and not its path: %s", text)
	}
	runAt(t, nodes[0], "nodes", exitOK, "SUBSCRIPTIONS", " 1/9000 ")
	runAt(t, nodes[0], "ban --reason=spam "+bob, exitOK)
	runAt(t, nodes[0], "account "+bob, exitOK, "AccountBanned", " spam", "0% of 5.0 GiB")
}

func TestAccountSaysWhereDeliveryStands(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		n, ctx := harness.Start(t, database), t.Context()
		api := harness.Client(t, nil, n.URL)
		g := harness.NewGroup(t, api, 3)
		alice, bob, carol := api.As(g.Members[0]), api.As(g.Members[1]), api.As(g.Members[2])
		expect := func(c *catbird.Caller, convo string, want ...string) {
			t.Helper()
			runAt(t, n, fmt.Sprintf("account %s %s", c.DID(), strings.ToUpper(convo)), exitOK, want...)
		}
		for range 3 {
			_, err := alice.SendMessage(ctx, catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")})
			must(t, err)
		}
		expect(bob, g.ID, "no registered device", "stored up to entry 3 ", "has not accepted")
		must(t, bob.AcceptConvo(ctx, g.ID), bob.MuteConvo(ctx, g.ID), carol.BlockAccount(ctx, alice.DID()))
		must(t, bob.UpdateRead(ctx, g.ID, 2))
		expect(bob, g.ID, "has read up to entry 2, and has 1 unread message. The account has muted")
		expect(carol, g.ID, "blocked its inviter")
		_, err := bob.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: g.ID})
		must(t, err)
		expect(bob, g.ID, "left this conversation")

		protected, err := harness.CreateLink(ctx, register(t, n, alice.DID(), "phone").As(alice.DID()))
		must(t, err)
		register(t, n, alice.DID(), "laptop")
		expect(alice, protected.ConvoID, "0 unread messages. Its device laptop is not in the group, and cannot decrypt messages until it joins.\n")
		expect(bob, protected.ConvoID, "not a member")
		runAt(t, n, "account "+bob.DID()+" c0ffee", exitFailure, "no such conversation")
		runAt(t, n, "account nonsense", exitFailure, "is not a DID")
	})
}
