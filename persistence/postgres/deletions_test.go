package postgres

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence/storetest"
	"catbird/test/servers"
)

func TestTombstoneKeepsOnlyTheTag(t *testing.T) {
	t.Parallel()
	url := servers.Postgres(t)
	s := prepare(t, url)
	tag := storetest.EraseTaggedMessages(t, s)
	conn := connect(t, url)
	var tombstones, served int
	err := conn.QueryRow(timeout(t), `SELECT count(*) FILTER (WHERE ciphertext = '' AND catbird_report_tag = $1 AND catbird_kept_until > $2),
		count(*) FILTER (WHERE expires_at > now()) FROM messages`, tag, time.Now().Add(24*time.Hour)).Scan(&tombstones, &served)
	if err != nil || tombstones != 3 || served != 0 {
		t.Errorf("got %d tombstones with the tag, and %d rows that an earlier release would serve (%v); want 3 and 0", tombstones, served, err)
	}

	for _, named := range []string{deletableSQL, lockUnreadSQL, countedSinceSQL, discountSQL, eraseSQL, disappearedSQL, oldTombstonesSQL, latestMessagesSQL} {
		sql, args, err := pgx.NamedArgs{}.RewriteQuery(timeout(t), nil, named, nil)
		if err != nil {
			t.Fatal(err)
		}
		pooled, err := s.main.acquire(timeout(t))
		if err != nil {
			t.Fatal(err)
		}
		if plan := explain(t, pooled.Conn(), sql, len(args)); strings.Contains(plan, "Seq Scan") {
			t.Errorf("%s\nscans a table:\n%s", named, plan)
		}
		pooled.Release()
	}
}
