package protected

import (
	"slices"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls"
	"catbird/mls/mlstest"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

var scenarios = map[string]func(*testing.T, *catbird.Client){
	"Creations": testCreations, "Upgrade": testUpgrade, "Commits": testCommits, "Proposals": testProposals,
	"ExternalJoin": testExternalJoin, "KeyPackages": testKeyPackages, "RemovedDevice": testRemovedDevice,
	"Permissions": testPermissions, "Admins": testAdmins, "Succession": testSuccession, "Departures": testDepartures,
	"Replace": testReplace, "PlainCreator": testPlainCreator, "PublicState": testPublicState,
	"Links": testLinks, "LinkPermissions": testLinkPermissions, "SharedLinks": testSharedLinks, "AddBack": testAddBack,
	"DirectRace": testDirectRace, "DirectInput": testDirectInput, "DirectEquals": testDirectEquals,
	"DirectSuccessor": testDirectSuccessor, "DirectBlock": testDirectBlock, "DirectPreview": testDirectPreview,
	"Invitee": testInvitee, "InviteeCausesNoEvents": testInviteeCausesNoEvents, "WelcomeShowsConsent": testWelcomeShowsConsent,
	"PlainText": testPlainText,
}

func runScenarios(t *testing.T, api *catbird.Client) {
	for name, run := range scenarios {
		t.Run(name, func(t *testing.T) { run(t, api) })
	}
}

func TestOneNode(t *testing.T) {
	if testing.Short() { // TestCluster covers actors and PostgreSQL
		t.Parallel()
		runScenarios(t, newClient(t, harness.Start(t, harness.SQLite(t), harness.Actors(false)).URL))
		return
	}
	harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
		runScenarios(t, newClient(t, harness.Start(t, node).URL))
	})
}

// The client uses the nodes in turn, so that changes are forwarded and any node stores consent.
func TestCluster(t *testing.T) {
	t.Parallel()
	nodes := harness.StartCluster(t, servers.Redis(t), harness.Postgres(servers.Postgres(t)), "a", "b")
	runScenarios(t, newClient(t, nodes[0].URL, nodes[1].URL))
}

// Clients of release 0.3 cannot decode a leaf with a second protocol version, and they accept overlong lengths.
func TestNothingThatOldClientsMisread(t *testing.T) {
	t.Parallel()
	w := newAccepted(t, newClient(t, harness.Start(t, harness.SQLite(t)).URL))
	message := w.message(private, conversation.ContentProposal)
	w.fails(w.send(w.bob, slices.Insert(message, 4, 0x40)), conversation.InvalidRequest, mls.Malformed)

	w.bob.device.Capabilities.Versions = []uint16{1, 2}
	update := w.group.Propose(w.bob.device, w.group.Update(w.bob.device))
	w.fails(w.send(w.bob, update.Message), conversation.InvalidRequest, mls.MissingCapability)
	for _, u := range []*user{w.alice, w.carol} {
		w.fails(w.commit(w.bob, mlstest.Change{}).send(), conversation.InvalidCommit, mls.MissingCapability)
		u.device.Capabilities.Extensions = []uint16{conversation.ExtensionRoles, 0xF0C3}
		w.ok(w.commit(u, mlstest.Change{}).send())
	}
	w.ok(w.commit(w.bob, mlstest.Change{}).send())
}

func TestRestartKeepsGroupAndProposals(t *testing.T) {
	t.Parallel()
	database := harness.SQLite(t)
	var w *world
	var update *mlstest.Proposal
	t.Run("before", func(t *testing.T) {
		w = newAccepted(t, newClient(t, harness.Start(t, database, harness.Actors(true)).URL))
		w.ok(w.commit(w.carol, mlstest.Change{}).send())
		update = w.group.Propose(w.bob.device, w.group.Update(w.bob.device))
		w.ok(w.send(w.bob, update.Message))
	})
	w.t, w.alice.Caller = t, newClient(t, harness.Start(t, database, harness.Actors(true)).URL).As(w.alice.DID())
	w.ok(w.commit(w.alice, mlstest.Change{Proposals: []*mlstest.Proposal{update}}).send())
}

func TestCommitLimit(t *testing.T) {
	t.Parallel()
	for name, rate := range map[string]float64{"on": 1e6, "off": 0} {
		t.Run(name, func(t *testing.T) {
			node := harness.Start(t, harness.SQLite(t), harness.Actors(true), func(c *config.Config) { c.Limits.RateRPS, c.Limits.RateBurst = rate, 1e6 })
			w := newAccepted(t, newClient(t, node.URL))
			var err error
			stored := -1
			for ; err == nil && stored < 2*conversation.CommitBurst; stored++ {
				err = w.commit(w.bob, mlstest.Change{}).send()
			}
			if rate == 0 {
				w.ok(err)
				return
			}
			if e := w.fails(err, conversation.RateLimitExceeded, mls.Reason("")); e.RetryAfter <= 0 || stored < conversation.CommitBurst {
				t.Errorf("got Retry-After %v after %d commits", e.RetryAfter, stored)
			}
			w.ok(w.send(w.bob, w.message(private, conversation.ContentApplication)))
			w.ok(w.commit(w.alice, mlstest.Change{}).send())
			w.ok(w.leave(w.bob, w.bob))
		})
	}
}
