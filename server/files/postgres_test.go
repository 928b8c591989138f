package files

import (
	"testing"

	"catbird/persistence/postgres"
	"catbird/test/fakes3"
	"catbird/test/servers"
)

func openPostgres(t *testing.T, url string) *postgres.Store {
	t.Helper()
	db, err := postgres.Open(t.Context(), postgres.Config{URL: url})
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	must(t, db.Prepare(t.Context()))
	return db
}

func TestStandbyAndCrashOfPostgreSQL(t *testing.T) {
	if testing.Short() {
		t.Skip("starts two PostgreSQL servers")
	}
	t.Parallel()
	primary, err := servers.StartPostgresWith("synchronous_commit=local")
	must(t, err)
	t.Cleanup(primary.Close)
	bucket, db := fakes3.Start(t), openPostgres(t, primary.URL())
	onBucket(t, bucket, db).is(Owned, "")
	must(t, db.Close())

	primary.Kill()
	must(t, primary.Start())
	db = openPostgres(t, primary.URL())
	onBucket(t, bucket, db).is(Resuming, "").rounds(quietRounds).is(Owned, "")

	standby, err := primary.StartStandby()
	must(t, err)
	t.Cleanup(standby.Close)
	must(t, standby.Promote())
	promoted := onBucket(t, bucket, openPostgres(t, standby.URL())).is(Foreign, otherSite)
	promoted.changesNothing(bucket)
	must(t, promoted.take(false))
	promoted.is(Owned, "")
	onBucket(t, bucket, db).is(Foreign, takenOver)
}
