package upgrade

import (
	"bytes"
	"compress/gzip"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	_ "modernc.org/sqlite"

	"catbird/conversation"
	"catbird/test/harness"
	"catbird/test/servers"
)

// fixture is a recorded database, moved in time as if the release had just stopped.
type fixture struct {
	recording
	database harness.Option
	shift    time.Duration // added to all stored times
	today    string        // the first part of the ids of today's messages; see conversation.KeyedID
}

var (
	keyedIDPattern   = regexp.MustCompile(`\b[0-9a-f]{8}-[0-9a-f]{4}(-8[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12})\b`)
	timestampPattern = regexp.MustCompile(`'2\d{3}-\d\d-\d\d \d\d:\d\d:\d\d`)
)

func openFixture(t *testing.T, release, store string) *fixture {
	t.Helper()
	f := &fixture{today: conversation.KeyedID("", "", "", time.Now())[:13]}
	if err := json.Unmarshal(f.moveIDs(must(os.ReadFile(fixturePath(release, store, ".json")))), &f.recording); err != nil {
		t.Fatal(err)
	}
	f.shift = (time.Since(f.At) - time.Minute).Truncate(time.Second)
	data := must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(fixturePath(release, store, ".gz"))))))))
	if store == "postgres" {
		f.restorePostgres(t, data)
	} else {
		f.restoreSQLite(t, data)
	}
	return f
}

// moveIDs changes the day in the ids that are derived from idempotency keys.
func (f *fixture) moveIDs(text []byte) []byte {
	return keyedIDPattern.ReplaceAll(text, []byte(f.today+"${1}"))
}

func (f *fixture) restorePostgres(t *testing.T, dump []byte) {
	const layout = "'" + time.DateTime
	dump = timestampPattern.ReplaceAllFunc(f.moveIDs(dump), func(at []byte) []byte {
		return must(time.Parse(layout, string(at))).Add(f.shift).AppendFormat(nil, layout)
	})
	url := servers.Postgres(t)
	conn := must(pgx.Connect(t.Context(), url))
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), string(dump)); err != nil {
		t.Fatal(err)
	}
	f.database = harness.Postgres(url)
}

func (f *fixture) restoreSQLite(t *testing.T, file []byte) {
	dir := t.TempDir()
	path := filepath.Join(dir, "catbird.db")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	db := must(sql.Open("sqlite", "file:"+path+"?_pragma=synchronous(off)"))
	defer db.Close()
	// Times are microseconds, and no other stored integer is near them.
	const year = 365 * 24 * time.Hour
	var updates string
	err := db.QueryRowContext(t.Context(), `
		SELECT group_concat(format('UPDATE "%w" SET "%w" = "%w" + %d WHERE "%w" BETWEEN %d AND %d;', t.name, c.name, c.name, ?1, c.name, ?2, ?3), '')
		FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table' AND c.type = 'INTEGER'`,
		f.shift.Microseconds(), f.At.Add(-year).UnixMicro(), f.At.Add(year).UnixMicro()).Scan(&updates)
	if err == nil {
		_, err = db.ExecContext(t.Context(), updates+fmt.Sprintf(`UPDATE messages SET id = '%s' || substr(id, 14) WHERE substr(id, 15, 1) = '8'`, f.today))
	}
	if err != nil {
		t.Fatal(err)
	}
	f.database = harness.DataDir(dir)
}

// contains reports whether the JSON value got has everything in want. Objects may have more fields.
// Times may be shifted: those in stored responses are not.
func (f *fixture) contains(got, want any) bool {
	switch want := want.(type) {
	case object:
		fields, ok := got.(object)
		for name, value := range want {
			ok = ok && f.contains(fields[name], value)
		}
		return ok
	case []any:
		list, ok := got.([]any)
		ok = ok && len(list) == len(want)
		for i, value := range want {
			ok = ok && f.contains(list[i], value)
		}
		return ok
	case string:
		if at, err := time.Parse(time.RFC3339, want); err == nil && got != want {
			shifted, err := time.Parse(time.RFC3339, fmt.Sprint(got))
			return err == nil && shifted.Equal(at.Add(f.shift))
		}
	}
	return got == want
}
