package postgres

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

func TestInvitationCheckReadsOnlyTheRowsOfItsAccounts(t *testing.T) {
	s, db := newStore(t)
	run(t, db, `ALTER TABLE catbird_invitations SET (autovacuum_enabled = false)`)
	run(t, db, `INSERT INTO catbird_invitations
		SELECT 'did:plc:invitee' || i % 2000, md5(i::text), 'did:plc:invitee' || i % 2000, 0, 'did:plc:inviter' || i / 500, false, now()
		FROM generate_series(1, 20000) i`)
	conn, err := s.main.acquire(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	defer s.main.release(conn, nil)
	sql, args, err := pgx.NamedArgs{}.RewriteQuery(timeout(t), nil, checkInvitationsSQL, nil)
	if err != nil {
		t.Fatal(err)
	}
	plan := explain(t, conn.Conn(), sql, len(args))
	if strings.Contains(plan, "catbird_invitations_created") {
		t.Errorf("reads everybody's recent invitations:\n%s", plan)
	}
	if !strings.Contains(plan, "Index Cond: ((convo_id = c.id) AND (member_did = j.did))") {
		t.Errorf("does not find earlier memberships by their key:\n%s", plan)
	}
}
