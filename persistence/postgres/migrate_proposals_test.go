package postgres

import (
	"testing"

	"catbird/conversation"
)

func TestMigrationKeepsProposalsAcrossBatches(t *testing.T) {
	s, conn := newStore(t)
	newConvo(t, s, "aa", "did:plc:alice")
	// Every thousandth message is a proposal. Three messages share each expiry, also at the end of a batch.
	run(t, conn, `INSERT INTO messages (id, convo_id, sender_did, seq, message_type, epoch, created_at, expires_at, catbird_v, ciphertext)
		SELECT n, 'aa', 'did:plc:alice', 10 + n, 'app', 0, now(), timestamptz '2100-01-01 00:00:00Z' + n / 3 * interval '1 second', 1,
			'\x0001000201aa0000000000000000'::bytea || CASE WHEN n % 1000 = 0 THEN '\x02'::bytea ELSE '\x01' END
		FROM generate_series(0, $1::int) n`, 2*proposalsBatch+1000)
	migrate := func(want int) {
		t.Helper()
		forgetMigrations(t, conn, 127)
		if err := s.Migrate(timeout(t)); err != nil {
			t.Fatal(err)
		}
		if got := value[int](t, conn, `SELECT count(*)::int FROM messages WHERE expires_at = $1`, conversation.ExpiresWithCommit); got != want {
			t.Errorf("%d messages expire with their commit, want %d", got, want)
		}
	}
	// This row simulates a migration that was interrupted after the first proposal.
	run(t, conn, `INSERT INTO catbird_jobs VALUES ($1, now(), '2100-01-01T00:00:00Z')`, proposalsJob)
	migrate(11)
	migrate(12)
}
