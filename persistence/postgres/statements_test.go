package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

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
		"lock": {lockSQL, 1}, "core": {st.appendChanges.sql, len(st.appendChanges.parameters)}, "messages": {st.appendMessages.sql, len(st.appendMessages.parameters)}, "claim": {claimSQL, 2}, "release": {releaseSQL, 3},
		"state": {stateByLogSQL, 1}, "peek": {stateByRowSQL, 1}, "mls": {legacyMLSSQL, 1}, "lookup": {lookupSQL, 5},
		"lock for unread": {lockForUnreadSQL, 1}, "update unread": {updateUnreadSQL, 1}, "read": {markReadSQL, 3},
		"recount": {recountByConvoSQL, 1}, "recount by member": {recountByMemberSQL, 1}, "counted": {listCountFormsSQL, 2},
		"update unread by member": {updateUnreadByMemberSQL, 1}, "read by member": {markReadByMemberSQL, 3}, "upsert": {st.upsertMembers, 8}, "leave": {leaveMembersSQL, 4},
		"retire welcomes": {st.retireWelcomes, 2}, "welcome data": {insertWelcomeDataSQL, 3}, "welcomes": {st.insertWelcomes, 9}, "requests": {insertRequestsSQL, 10},
		"consume": {st.consumeKeyPackages, 3}, "use key packages": {insertKeyPackageUsesSQL, 4}, "newest": {messagesText(newestPage, 51), 2}, "after seq": {messagesText(afterSeq, 51), 3},
		"after id": {messagesText(afterID, 51), 3}, "unchanged members": {unchangedRosterSQL, 3}, "usual page": {usualPageTexts.of(101), 4}, "commits": {commitsText(101), 5}, "epoch": {epochSQL, 2},
		"convo": {st.convo, 2}, "convos": {st.convoOrder, 7}, "first convos": {st.firstConvos.members, 2}, "first convos alone": {st.firstConvos.noMembers, 2}, "fetch": {st.fetchWelcome, 3}, "confirm": {st.confirmWelcome, 4},
		"publish": {st.insertKeyPackage, 7}, "find": {st.findKeyPackages, 4},
		"sweep": {sweepText, 3}, "old commits": {oldCommitsSQL, 3}, "keep proposals": {keepProposalsSQL, 2},
		"delete requests": {deleteRequestsSQL, 2}, "delete key packages": {st.deleteKeyPackages, 1}, "delete uses": {deleteKeyPackageUsesSQL, 2}, "delete welcomes": {deleteWelcomesSQL, 3},
		"unused welcomes": {unusedWelcomesSQL, 2}, "delete welcome data": {deleteWelcomeDataSQL, 1}, "legacy welcomes": {fillLegacyWelcomesSQL, 1},
		"devices": {st.listDevices, 1}, "device details": {st.deviceDetails, 1}, "present devices": {st.presentDevices, 2}, "siblings": {siblingDevicesSQL, 2}, "touch": {touchConvosSQL, 1}, "replace": {replaceSQL, 2},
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
	for _, named := range []string{
		st.convosByID.members, insertPeriodsSQL, nextWelcomeSQL, st.confirmWelcomes, allPendingWelcomesSQL, deviceSeenSQL, deviceRemovedAtSQL,
		checkBlocksSQL, checkSuccessorSQL, checkInvitationsSQL, insertInvitationsSQL, deleteInvitationsSQL, insertBlockSQL, listBlocksSQL, invitationsFromSQL,
		expiredSQL, trimExpiredSQL, trimCommitsSQL, recordAbsencesSQL,
		deleteUsedKeyPackagesSQL, savePushMarkSQL, deletePushMarkSQL, pageEndSQL, recentMessagesSQL,
		tailsSQL, badgesSQL, retractSQL, takeRetractionsSQL,
	} {
		sql, args, err := pgx.NamedArgs{}.RewriteQuery(timeout(t), nil, named, nil)
		if err != nil {
			t.Fatal(err)
		}
		if plan := explain(t, conn.Conn(), sql, len(args)); strings.Contains(plan, "Seq Scan") {
			t.Errorf("%s\nscans a table:\n%s", named, plan)
		}
	}
	for name, c := range map[string]struct {
		sql  string
		args int
	}{"append": {st.appendChanges.sql, len(st.appendChanges.parameters)}, "append messages": {st.appendMessages.sql, len(st.appendMessages.parameters)}, "claim": {claimSQL, 2}, "release": {releaseSQL, 3}, "update unread": {updateUnreadSQL, 1}, "update unread by member": {updateUnreadByMemberSQL, 1}} {
		if plan := explain(t, conn.Conn(), c.sql, c.args); strings.Count(plan, "Tid Scan") != 1 {
			t.Errorf("%s does not find its conversations by ctid:\n%s", name, plan)
		}
	}
}

// fill panics if a placeholder has no value.
func TestFillRequiresAllNames(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("fill did not panic")
		}
	}()
	fill("SELECT {what}", "where", "x")
}
