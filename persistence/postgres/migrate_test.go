package postgres

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"catbird/persistence"
	"catbird/test/servers"
)

func TestConcurrentPrepare(t *testing.T) {
	url := servers.Postgres(t)
	conn := connect(t, url)
	run(t, conn, fullLegacySchema)
	insertLegacyRows(t, conn)
	var wg sync.WaitGroup
	errs := make([]error, 5)
	for i := range errs {
		s := openStore(t, url, func(c *Config) { c.MaxConnections = minConnections })
		wg.Go(func() { errs[i] = s.Prepare(timeout(t)) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	bad := value[int](t, conn, `SELECT count(*)::int FROM pg_index WHERE NOT indisvalid`)
	if bad != 0 {
		t.Errorf("%d indexes are invalid", bad)
	}
	for _, i := range indexes {
		if !value[bool](t, conn, `SELECT to_regclass($1) IS NOT NULL`, i.name) {
			t.Errorf("index %s is missing", i.name)
		}
	}
}

// A node that crashes while it builds an index leaves an invalid index. An operator may
// have added some of the columns.
func TestPrepareAfterInterruptedMigration(t *testing.T) {
	url := servers.Postgres(t)
	conn := connect(t, url)
	run(t, conn, minimalLegacySchema)
	run(t, conn, `ALTER TABLE conversations ADD COLUMN catbird_seq bigint; ALTER TABLE messages ADD COLUMN catbird_v smallint;
		CREATE TABLE catbird_wants (session text NOT NULL, convo_id text NOT NULL, created_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (session, convo_id));
		INSERT INTO messages (id, convo_id, seq, message_type, epoch, created_at, catbird_v) VALUES ('a', 'c', 1, 'app', 0, now(), 1), ('b', 'c', 1, 'app', 0, now(), 1)`)
	_, err := conn.Exec(timeout(t), `CREATE UNIQUE INDEX CONCURRENTLY catbird_messages_seq ON messages (convo_id, seq) WHERE catbird_v IS NOT NULL`)
	if err == nil {
		t.Fatal("the index could be built")
	}
	run(t, conn, `DELETE FROM messages`)
	prepare(t, url)
	if got := value[bool](t, conn, `SELECT indisvalid FROM pg_index WHERE indexrelid = 'catbird_messages_seq'::regclass`); !got {
		t.Error("the index is still invalid")
	}
}

// A node can start while the database is down.
func TestOpenWithoutDatabase(t *testing.T) {
	s := openStore(t, "postgresql://nobody@127.0.0.1:1/nothing")
	ctx := timeout(t)
	if err := s.Prepare(ctx); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("prepare: %v, want unavailable", err)
	}
	if _, err := s.Epoch(ctx, "a", "b"); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("epoch: %v, want unavailable", err)
	}
	if err := s.RenewSession(ctx, "x"); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("renew: %v, want unavailable", err)
	}
	if got := s.Stats().Max; got != 12 {
		t.Errorf("the pools have %d connections, want 12", got)
	}
}

func TestOpenRejectsInvalidConfigurations(t *testing.T) {
	for want, cfg := range map[string]Config{
		"URL is required":       {},
		"parse the database":    {URL: "postgresql://host:port-that-is-none/x"},
		"must be at least 3":    {URL: "postgresql://h/x", MaxConnections: 2},
		"a timeout is negative": {URL: "postgresql://h/x", LockTimeout: -1},
	} {
		if _, err := Open(context.Background(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The sizes of the pools always add up to MaxConnections.
func TestPoolSizes(t *testing.T) {
	for budget := minConnections; budget < 30; budget++ {
		s := openStore(t, "postgresql://h/x", func(c *Config) { c.MaxConnections = budget })
		if got := s.Stats().Max; got != budget {
			t.Errorf("%d connections out of %d", got, budget)
		}
		if s.main.p.Stat().MaxConns() < s.journal.p.Stat().MaxConns() {
			t.Errorf("budget %d: fewer connections for readers than for the journal", budget)
		}
	}
}

// Plans that were made while the tables were empty must still be fast when they are
// large.
func TestStatementsUseIndexes(t *testing.T) {
	s, _ := newStore(t)
	st := s.statements.Load()
	conn, err := s.main.acquire(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()
	for name, c := range map[string]struct {
		sql  string
		args int
	}{
		"lock": {lockSQL, 1}, "core": {st.appendChanges, 38}, "messages": {appendMessagesSQL, 26}, "claim": {claimSQL, 2}, "release": {releaseSQL, 3},
		"state": {stateByLogSQL, 1}, "members": {activeMembersSQL, 1}, "mls": {legacyMLSSQL, 1}, "lookup": {lookupSQL, 5},
		"lock for unread": {lockForUnreadSQL, 1}, "update unread": {updateUnreadSQL, 1}, "read": {markReadSQL, 3},
		"recount": {recountByConvoSQL, 1}, "recount by member": {recountByMemberSQL, 1}, "counted": {countedByConvoSQL, 2},
		"update unread by member": {updateUnreadByMemberSQL, 1}, "read by member": {markReadByMemberSQL, 3}, "upsert": {st.upsertMembers, 8}, "leave": {leaveMembersSQL, 4},
		"drop welcomes": {dropWelcomesSQL, 2}, "welcome data": {insertWelcomeDataSQL, 3}, "welcomes": {st.insertWelcomes, 8}, "requests": {insertRequestsSQL, 10},
		"consume": {st.consumeKeyPackages, 3}, "use key packages": {insertKeyPackageUsesSQL, 4}, "newest": {messagesText(newestPage, 51), 2}, "after seq": {messagesText(afterSeq, 51), 3},
		"after id": {messagesText(afterID, 51), 3}, "commits": {commitsText(101), 5}, "epoch": {epochSQL, 2},
		"convo": {st.convo, 2}, "convos": {st.convos.members, 7}, "first convos": {st.firstConvos.members, 2}, "first convos alone": {st.firstConvos.noMembers, 2}, "fetch": {st.fetchWelcome, 3}, "confirm": {st.confirmWelcome, 4},
		"publish": {st.insertKeyPackage, 7}, "find": {st.findKeyPackages, 3}, "expired": {expiredSQL, 1},
		"trim": {trimExpiredSQL, 2}, "trim commits": {trimCommitsSQL, 3}, "sweep": {sweepText, 3}, "old commits": {oldCommitsSQL, 3},
		"delete requests": {deleteRequestsSQL, 2}, "delete key packages": {st.deleteKeyPackages, 1}, "delete uses": {deleteKeyPackageUsesSQL, 2}, "delete welcomes": {deleteWelcomesSQL, 3},
		"unused welcomes": {unusedWelcomesSQL, 2}, "delete welcome data": {deleteWelcomeDataSQL, 1}, "legacy welcomes": {fillLegacyWelcomesSQL, 1},
		"devices": {st.listDevices, 1}, "siblings": {siblingDevicesSQL, 2}, "touch": {touchConvosSQL, 1}, "replace": {replaceSQL, 2},
		"list key packages": {st.listKeyPackages, 2}, "drop key packages": {st.dropKeyPackages, 5}, "count key packages": {st.countKeyPackages, 3},
		"group info": {groupInfoSQL, 2}, "pending welcomes": {pendingWelcomesSQL, 4}, "unread members": {unreadMembersSQL, 2}, "memberships": {someMembershipsSQL, 2},
		"overview": {overviewSQL, 1}, "overview members": {overviewMembersSQL, 1}, "overview epochs": {overviewEpochsSQL, 1},
		"duplicates": {integrityTexts[0], 2}, "missing": {integrityTexts[1], 2}, "gaps": {integrityTexts[2], 2}, "mismatches": {integrityTexts[3], 2},
	} {
		plan := explain(t, conn.Conn(), c.sql, c.args)
		if strings.Contains(plan, "Seq Scan") {
			t.Errorf("%s scans a table:\n%s", name, plan)
		}
	}
	for name, c := range map[string]struct {
		sql  string
		args int
	}{"append": {st.appendChanges, 38}, "append messages": {appendMessagesSQL, 26}, "claim": {claimSQL, 2}, "release": {releaseSQL, 3}, "update unread": {updateUnreadSQL, 1}, "update unread by member": {updateUnreadByMemberSQL, 1}} {
		if plan := explain(t, conn.Conn(), c.sql, c.args); strings.Count(plan, "Tid Scan") != 1 {
			t.Errorf("%s does not find its conversations by ctid:\n%s", name, plan)
		}
	}
}
