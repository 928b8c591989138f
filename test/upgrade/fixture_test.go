package upgrade

import (
	"bytes"
	"compress/gzip"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	_ "modernc.org/sqlite"

	"catbird/conversation"
	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

// fixture is a recorded database, moved in time as if the release had just stopped.
type fixture struct {
	recording
	release  string
	database harness.Option
	dir      string        // DATA_DIR
	moved    bool          // the store for files still belongs to the database at its earlier address
	shift    time.Duration // added to all stored times
	today    string        // the first part of the ids of today's messages; see conversation.KeyedID
}

var (
	keyedIDPattern   = regexp.MustCompile(`\b[0-9a-f]{8}-[0-9a-f]{4}(-8[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12})\b`)
	timestampPattern = regexp.MustCompile(`'2\d{3}-\d\d-\d\d \d\d:\d\d:\d\d`)
	jsonTimePattern  = regexp.MustCompile(`2\d{3}-\d\d-\d\dT[\d:.]+Z`)
	secondsPattern   = regexp.MustCompile(`, \d{10}\b`) // the times of tokens, in Unix seconds
)

// openFixture restores a recording. store is "sqlite", "postgres", or a backup of the first: "backup", "nightly",
// "shared" or "shared-copy".
func openFixture(t *testing.T, release, store string) *fixture {
	t.Helper()
	f := &fixture{release: release, dir: t.TempDir(), today: conversation.KeyedID("", "", "", time.Now())[:13]}
	requests := fixturePath(release, "sqlite", ".json")
	if store == "postgres" {
		requests = fixturePath(release, store, ".json")
	}
	if err := json.Unmarshal(f.moveIDs(must(os.ReadFile(requests))), &f.recording); err != nil {
		t.Fatal(err)
	}
	f.shift = (time.Since(f.At) - time.Minute).Truncate(time.Second)
	data, shared := readRecorded(t, release, store)
	switch store {
	case "postgres":
		f.restorePostgres(t, data)
		f.moved = hasSettings(release)
	case "sqlite":
		writeFile(t, filepath.Join(f.dir, "catbird.db"), data)
		f.moveSQLite(t, filepath.Join(f.dir, "catbird.db"))
	default:
		backup := filepath.Join(t.TempDir(), "backup.db")
		writeFile(t, backup, data)
		f.moveSQLite(t, backup) // first, because a restore leaves out the files that have expired
		if err := sqlite.Restore(t.Context(), backup, f.dir, func(r *sqlite.Reader) error { return f.restoreFiles(t, r, shared) }); err != nil {
			t.Fatal(err)
		}
		if hasSettings(release) {
			return f // the backup is all that is left of the machine
		}
	}
	for path, text := range f.Records {
		writeFile(t, filepath.Join(f.dir, path), []byte(f.moveTimes(text)))
	}
	for path, text := range f.Blobs {
		writeFile(t, filepath.Join(f.dir, path), []byte(text))
	}
	return f
}

// readRecorded returns a database or a backup, and the files that the backup shares with others.
func readRecorded(t *testing.T, release, store string) ([]byte, []filecopy.Source) {
	switch store {
	case "nightly":
		return readNightly(release), nil
	case "shared", "shared-copy":
		return readShared(t, release, store == "shared-copy")
	}
	return must(io.ReadAll(must(gzip.NewReader(bytes.NewReader(must(os.ReadFile(fixturePath(release, store, ".gz")))))))), nil
}

func (f *fixture) restoreFiles(t *testing.T, backup *sqlite.Reader, shared []filecopy.Source) error {
	to, err := blob.OpenDir(server.FilesDir(f.dir))
	if err == nil {
		_, err = filecopy.Copy(t.Context(), filecopy.Job{Listed: backup, To: to, From: append(shared, backup)})
	}
	return err
}

// moveTimes shifts the times in JSON text.
func (f *fixture) moveTimes(text string) string {
	return jsonTimePattern.ReplaceAllStringFunc(text, func(at string) string {
		return must(time.Parse(time.RFC3339, at)).Add(f.shift).Format(time.RFC3339Nano)
	})
}

func writeFile(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)); err != nil {
		t.Fatal(err)
	}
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
	dump = secondsPattern.ReplaceAllFunc(dump, func(at []byte) []byte {
		return fmt.Appendf(nil, ", %d", must(strconv.ParseInt(string(at[2:]), 10, 64))+int64(f.shift/time.Second))
	})
	url := servers.Postgres(t)
	conn := must(pgx.Connect(t.Context(), url))
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), string(dump)); err != nil {
		t.Fatal(err)
	}
	f.database = func(c *config.Config) {
		harness.Postgres(url)(c)
		c.Database.DataDir = f.dir
	}
}

func (f *fixture) moveSQLite(t *testing.T, path string) {
	db := must(sql.Open("sqlite", "file:"+path+"?_pragma=synchronous(off)"))
	defer db.Close()
	// Times are microseconds or seconds, and no other stored integer is near them.
	const year = 365 * 24 * time.Hour
	var updates string
	err := db.QueryRowContext(t.Context(), `
		SELECT group_concat(format('UPDATE "%w" SET "%w" = "%w" + %d WHERE "%w" BETWEEN %d AND %d;',
			t.name, c.name, c.name, ?1 / unit, c.name, ?2 / unit, ?3 / unit), '')
		FROM sqlite_schema t, pragma_table_info(t.name) c, (SELECT 1 AS unit UNION SELECT 1000000) WHERE t.type = 'table' AND c.type = 'INTEGER'`,
		f.shift.Microseconds(), f.At.Add(-year).UnixMicro(), f.At.Add(year).UnixMicro()).Scan(&updates)
	if err == nil {
		_, err = db.ExecContext(t.Context(), updates+fmt.Sprintf(`UPDATE messages SET id = '%s' || substr(id, 14) WHERE substr(id, 15, 1) = '8'`, f.today))
	}
	if err != nil {
		t.Fatal(err)
	}
	f.database = harness.DataDir(f.dir)
}

// contains reports whether the JSON value got has everything in want. Objects may have more fields. A time matches with
// or without f.shift, because the times inside stored responses are not shifted.
func (f *fixture) contains(got, want any) bool {
	switch want := want.(type) {
	case object:
		fields, ok := got.(object)
		for name, value := range want {
			// Three fields only need to be present. The cursor of getMembers and membersTag depend on the running
			// database, and a stamp depends on a time that the test has shifted.
			varies := name == "stamp" || name == "membersTag" || name == "cursor" && want["members"] != nil
			ok = ok && (f.contains(fields[name], value) || varies && fields[name] != nil)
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
