package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"catbird/internal/workload"
	"catbird/test/faults"
	"catbird/test/harness"
	"catbird/test/linearizability"
	"catbird/test/tier"
)

// seed returns CHAOS_SEED, or 1.
func seed(t *testing.T) uint64 {
	t.Helper()
	text := os.Getenv("CHAOS_SEED")
	if text == "" {
		return 1
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("CHAOS_SEED: %v", err)
	}
	return n
}

// shortRun returns options for a busy machine. A node needs a response from PostgreSQL within a third of the lease.
func shortRun(t *testing.T) Options {
	t.Helper()
	return Options{
		Seed: seed(t), Lease: 2 * time.Second, Conversations: 12, Clients: 8, ThinkTime: 80 * time.Millisecond,
		Pause: 300 * time.Millisecond, Program: serverBinary(t), Dir: t.TempDir(), Log: t.Output(),
	}
}

func checkResult(t *testing.T, v Result, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%s", v)
	if !v.OK() {
		t.Error("a guarantee was violated")
	}
	if v.MarksOverSubscriptions == 0 {
		t.Error("no read mark was acknowledged over a subscription")
	}
	for _, a := range v.Responses {
		if a.Code == "" && a.Count > 100 {
			return
		}
	}
	t.Errorf("too few successful requests: %v", v.Responses)
}

// Each kind of fault occurs once. With -short, only a subset runs that covers the different ways in
// which conversations move between nodes.
func TestEveryFault(t *testing.T) {
	opt, kinds := shortRun(t), faults.Kinds
	if testing.Short() {
		kinds = []faults.Kind{faults.Crash, faults.Freeze, faults.RedisKill, faults.PostgresKill, faults.CutNodes, faults.CutPostgres}
		opt.Only = kinds
	}
	v, err := Run(t.Context(), opt)
	checkResult(t, v, err)
	for _, kind := range kinds {
		if !slices.ContainsFunc(v.Faults, func(f FaultRow) bool { return f.Kind == kind }) {
			t.Errorf("%s did not occur", kind)
		}
	}
	for _, file := range []string{scheduleFile, resultFile, tableFile, logFile, filepath.Join(nodesDir, "a.log")} {
		if info, err := os.Stat(filepath.Join(opt.Dir, file)); err != nil || info.Size() == 0 {
			t.Errorf("%s is missing from the report: %v", file, err)
		}
	}
	f, err := os.Open(filepath.Join(opt.Dir, historyFile))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	h, err := linearizability.Read(f)
	if err != nil || len(h.Ops) < v.Requests || len(h.Ownership) != v.Ownership {
		t.Errorf("the history has %d attempts and %d ownership intervals, want at least %d and exactly %d: %v", len(h.Ops), len(h.Ownership), v.Requests, v.Ownership, err)
	}
}

// Without network namespaces, proxies cause network faults between nodes.
func TestNetworkFaultsWithoutNamespaces(t *testing.T) {
	tier.Long(t, "repeats a chaos run")
	opt := shortRun(t)
	opt.Loopback, opt.Only = true, []faults.Kind{faults.CutNodes, faults.SlowNodes}
	v, err := Run(t.Context(), opt)
	checkResult(t, v, err)
	if len(v.Faults) != len(opt.Only) {
		t.Errorf("%d kinds of faults occurred, want %d", len(v.Faults), len(opt.Only))
	}
}

func TestPlannedChangesFailNoRequest(t *testing.T) {
	tier.Long(t, "restarts and scales a cluster under load")
	opt := shortRun(t)
	opt.Planned = true
	v, err := Run(t.Context(), opt)
	checkResult(t, v, err)
	if len(v.Faults) != len(plan) {
		t.Errorf("%d kinds of changes were made, want %d", len(v.Faults), len(plan))
	}
	for _, endpoint := range append(slices.Concat(faults.Nodes, faults.ExtraNodes), balancerName) {
		if v.Endpoints[endpoint] == 0 {
			t.Errorf("no request to %s had a response", endpoint)
		}
	}
}

// The test damages the data, and each check must report it.
func TestDamageIsDetected(t *testing.T) {
	tier.Long(t, "tests the checks of a chaos run")
	opt := shortRun(t)
	opt.Conversations, opt.Loopback = 6, true
	r, err := newRun(t.Context(), opt)
	defer func() {
		if err := r.close(); err != nil {
			t.Error(err)
		}
	}()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.traffic.start(r.endpoints()...); err != nil {
		t.Fatal(err)
	}
	groups := r.traffic.Groups()
	harness.Await(t, "acknowledged messages", func() bool {
		ops := r.history.History().Ops
		return !slices.ContainsFunc(groups, func(g *workload.Group) bool { return countAcknowledged(ops, g.ID) < 10 })
	})
	r.traffic.end()
	// A changed row is detected only if it was read before.
	if found, _ := r.verify(t.Context()); len(found) > 0 {
		t.Fatal(found)
	}
	installDoubleCountTrigger(t, r.cluster, groups[5].ID)
	corruptRow(t, r.cluster, `DELETE FROM messages WHERE id = (SELECT id FROM messages WHERE convo_id = $1 AND message_type = 'app' ORDER BY seq LIMIT 1)`, groups[0].ID)
	corruptRow(t, r.cluster, `UPDATE members SET catbird_read = catbird_read - 1000 WHERE convo_id = $1 AND member_did LIKE '%n2'`, groups[1].ID)
	corruptRow(t, r.cluster, `UPDATE conversations SET catbird_fence = catbird_fence + 1, catbird_claim = 'another session' WHERE id = $1`, groups[2].ID)
	corruptRow(t, r.cluster, `UPDATE conversations SET current_epoch = current_epoch + 1 WHERE id = $1`, groups[3].ID)
	corruptRow(t, r.cluster, `UPDATE messages SET ciphertext = 'forged' WHERE id = (SELECT id FROM messages WHERE convo_id = $1 AND message_type = 'app' ORDER BY seq LIMIT 1)`, groups[4].ID)
	v, err := r.check(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []struct {
		rule, convo string
	}{
		{"ledger: rewritten", groups[0].ID},
		{"the stored data is consistent", ""},
		{"ledger: wrong-unread", groups[1].ID},
		{"ledger: wrong-unread", groups[5].ID},
		{"a claim is only taken from a session that has ended", groups[2].ID},
		{"ledger: rewritten", groups[4].ID},
		{"linearizable", groups[0].ID},
		{"a row of the log never changes", groups[4].ID},
	} {
		if !slices.ContainsFunc(v.Findings, func(f Finding) bool { return strings.Contains(f.Rule, want.rule) && f.Convo == want.convo }) {
			t.Errorf("this violation was not found: %q, conversation %q", want.rule, want.convo)
		}
	}
	if t.Failed() || v.OK() {
		t.Errorf("result:\n%s", v)
	}
}

// installDoubleCountTrigger makes every future update of a conversation's unread counts count
// messages twice.
func installDoubleCountTrigger(t *testing.T, c *faults.Cluster, convo string) {
	t.Helper()
	conn, err := connect(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), fmt.Sprintf(`
		CREATE FUNCTION count_twice() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN NEW.catbird_messages := 2 * NEW.catbird_messages - OLD.catbird_messages; RETURN NEW; END $$;
		CREATE TRIGGER count_twice BEFORE UPDATE OF catbird_messages ON conversations FOR EACH ROW
		WHEN (NEW.id = '%s') EXECUTE FUNCTION count_twice()`, convo))
	if err != nil {
		t.Fatalf("damaging the data: %v", err)
	}
}

func countAcknowledged(ops []linearizability.Op, convo string) (n int) {
	for _, op := range ops {
		if op.Convo == convo && op.Kind == linearizability.SendMessage && op.Output.Outcome == linearizability.Succeeded {
			n++
		}
	}
	return n
}

func corruptRow(t *testing.T, c *faults.Cluster, sql, convo string) {
	t.Helper()
	conn, err := connect(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	tag, err := conn.Exec(t.Context(), sql, convo)
	if err != nil || tag.RowsAffected() != 1 {
		t.Fatalf("damaging the data: %v, %v", tag, err)
	}
}
