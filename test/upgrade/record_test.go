package upgrade

import (
	"bytes"
	"compress/gzip"
	"database/sql"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

var record = flag.String("record", "", "build this released `commit`, and write its databases to testdata")

// recording holds the requests that created a database, with the responses of the release.
type recording struct {
	At     time.Time  `json:"at"`
	Writes []exchange `json:"writes"`
	Reads  []exchange `json:"reads"` // after all writes

	Admin   []exchange        `json:"admin,omitempty"` // reads of the admin API
	Later   []exchange        `json:"later,omitempty"` // requests that continue after the reads
	Files   []file            `json:"files,omitempty"`
	Blobs   map[string]string `json:"blobs,omitempty"`   // by their paths in DATA_DIR
	Records map[string]string `json:"records,omitempty"` // the files of the record of bans and erasures, by their paths in DATA_DIR
	Erasing string            `json:"erasing,omitempty"` // the account whose erasure is unfinished
}

// file is an upload, and an account that downloads it. Text is empty if the erasure deletes it.
type file struct {
	Caller string `json:"caller"`
	Convo  string `json:"convo"`
	ID     string `json:"id"`
	Text   string `json:"text"`
}

func fixturePath(release, store, extension string) string {
	return filepath.Join("testdata", release+"-"+store+extension)
}

// buildRelease returns the path of a release's catbird-server.
func buildRelease(t *testing.T, release string) string {
	t.Helper()
	dir := t.TempDir()
	if err := harness.BuildCommit(t.Context(), release, dir); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "catbird-server")
}

// notPortable matches lines of pg_dump that are comments, or need psql or the same PostgreSQL version.
var notPortable = regexp.MustCompile(`(?m)^(--|\\|SET transaction_timeout).*\n`)

func recordRelease(t *testing.T, release string) {
	program, dir, url := buildRelease(t, release), t.TempDir(), servers.Postgres(t)
	file := filepath.Join(dir, "catbird.db")

	embedded := recorder{t: t, release: release, program: program, dir: dir, driver: "sqlite", source: "file:" + file + "?_pragma=busy_timeout(10000)"}
	embedded.record("sqlite", func() {
		if wal, err := os.Stat(file + "-wal"); err == nil && wal.Size() > 0 {
			t.Fatal("the release left changes in the write-ahead log")
		}
		writeCompressed(t, fixturePath(release, "sqlite", ".gz"), must(os.ReadFile(file)))
		if hasFeatures(release) {
			backup := filepath.Join(t.TempDir(), "backup.db")
			run(t, program, "backup", "--data-dir", dir, backup)
			writeCompressed(t, fixturePath(release, "backup", ".gz"), must(os.ReadFile(backup)))
		}
		if hasLinks(release) {
			recordNightly(t, release, program, dir)
		}
		if hasMentions(release) {
			recordShared(t, release, program, dir)
		}
	})

	postgres := recorder{t: t, release: release, program: program, dir: t.TempDir(), driver: "pgx", source: url, env: []string{"DATABASE_URL=" + url}}
	postgres.record("postgres", func() {
		dump := run(t, "pg_dump", "--inserts", "--no-owner", "--no-privileges", url)
		writeCompressed(t, fixturePath(release, "postgres", ".gz"), notPortable.ReplaceAll(dump, nil))
	})
}

// hasFeatures reports whether a release has the backup command, and what [features] uses.
func hasFeatures(release string) bool { return slices.Index(releases, release) >= 2 }

// hasSettings reports whether a release has what [features.recordSettings] uses, and backups that contain the files.
func hasSettings(release string) bool { return slices.Index(releases, release) >= 3 }

// hasLinks reports whether a release has what [features.recordLinks] uses, and nightly backups.
func hasLinks(release string) bool { return slices.Index(releases, release) >= 4 }

// hasMentions reports whether a release has what [features.recordMentions] uses, and backups that share their files.
func hasMentions(release string) bool { return slices.Index(releases, release) >= 5 }

// hasRollback reports whether a release has what [features.recordRollback] uses.
func hasRollback(release string) bool { return slices.Index(releases, release) >= 6 }

func run(t *testing.T, program string, args ...string) []byte {
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "PGTZ=UTC"), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", program, err)
	}
	return out
}

// recorder runs a release on one database.
type recorder struct {
	t                *testing.T
	release, program string
	dir              string // DATA_DIR
	env              []string
	driver, source   string // for sql.Open
}

func (c recorder) start() releaseNode {
	// With this quota, a kilobyte of messages creates a row of usage.
	return startRelease(c.t, c.program, append([]string{"DATA_DIR=" + c.dir, "MESSAGE_QUOTA_BYTES=1048576", "WEB_PUSH_ALLOW_HOSTS=" + pushHost}, c.env...)...)
}

// record fills the database, stops the release and calls save. The expected responses come from a
// second run of the release, which first finishes the erasure, as the current source will.
func (c recorder) record(store string, save func()) {
	t, n := c.t, c.start()
	var r recording
	r.Writes, r.Reads = script(c.release)
	for _, e := range r.Writes {
		e.succeed(t, n.url)
	}
	if hasFeatures(c.release) {
		features{t, n.url, n.operator, &r}.record()
	}
	if hasSettings(c.release) {
		features{t, n.url, n.operator, &r}.recordSettings()
	}
	if hasLinks(c.release) {
		features{t, n.url, n.operator, &r}.recordLinks()
	}
	if hasMentions(c.release) {
		features{t, n.url, n.operator, &r}.recordMentions()
	}
	if hasRollback(c.release) {
		features{t, n.url, n.operator, &r}.recordRollback()
	}
	for _, e := range r.Reads { // some mark messages as read
		e.call(t, n.url)
	}
	if r.Erasing != "" {
		c.stopDuringErasure(n, r.Erasing)
	} else {
		n.stop()
	}
	r.At = time.Now().UTC().Truncate(time.Second).Add(time.Second)
	r.Blobs = readBlobs(t, c.dir)
	r.Records = readFiles(t, c.dir, "moderation/*")
	save()

	if r.Erasing != "" {
		c.sql(`UPDATE catbird_erasures SET due_at = requested_at`) // lets the erasure continue at once, before its lease ends
	}
	n = c.start()
	r.awaitErasure(t, n.operator)
	r.collectResponses(t, n)
	(&fixture{recording: r}).checkLater(t, n.url)
	n.stop()
	if err := os.WriteFile(fixturePath(c.release, store, ".json"), append(must(json.MarshalIndent(r, "", "\t")), '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (r *recording) collectResponses(t *testing.T, n releaseNode) {
	for i, e := range r.Writes {
		r.Writes[i].Response = e.succeed(t, n.url)
	}
	for i, e := range r.Reads {
		_, r.Reads[i].Response = e.call(t, n.url)
		delete(r.Reads[i].Response.(object), "message") // the text of an error may change
	}
	for i, e := range r.Admin {
		r.Admin[i].Response = decode(must(n.operator.Request(t.Context(), http.MethodGet, e.Endpoint, nil)))
	}
}

// stopDuringErasure stops the node in the middle of an account's erasure: the account has left all its conversations,
// but its messages are deleted only in the first one. A temporary foreign key keeps the erasure from going further
// until the node has stopped.
func (c recorder) stopDuringErasure(n releaseNode, account string) {
	c.sql(`CREATE TABLE obstacle (convo text, did text, FOREIGN KEY (convo, did) REFERENCES members (convo_id, member_did))`)
	c.sql(`INSERT INTO obstacle SELECT convo_id, member_did FROM members`)
	post(account, "deleteAccount", object{"confirm": "delete " + account}).succeed(c.t, n.url)
	harness.Await(c.t, "the erasure to reach the obstacle", func() bool {
		return c.sql(`UPDATE catbird_erasures SET seq = seq WHERE step = 'conversations' AND seq > 0`) == 1
	})
	n.stop()
	c.sql(`DROP TABLE obstacle`)
}

// sql runs a statement on a connection of its own, and returns the number of affected rows.
func (c recorder) sql(statement string) int64 {
	db := must(sql.Open(c.driver, c.source))
	defer db.Close()
	return must(must(db.ExecContext(c.t.Context(), statement)).RowsAffected())
}

// readBlobs returns the stored files by their paths in the data directory.
func readBlobs(t *testing.T, dir string) map[string]string {
	t.Helper()
	return readFiles(t, dir, "blobs/??/*")
}

func readFiles(t *testing.T, dir string, pattern string) map[string]string {
	t.Helper()
	blobs := map[string]string{}
	for _, path := range must(fs.Glob(os.DirFS(dir), pattern)) {
		if data, err := os.ReadFile(filepath.Join(dir, path)); err == nil {
			blobs[path] = string(data)
		} else if !errors.Is(err, fs.ErrNotExist) { // a node may just have deleted it
			t.Fatal(err)
		}
	}
	return blobs
}

// releaseNode is a running release.
type releaseNode struct {
	url      string
	operator *admin.Client
	stop     func()
}

// startRelease runs a single node. It does not use the harness, which depends on log lines that
// 471b7d8 does not have.
func startRelease(t *testing.T, program string, env ...string) releaseNode {
	host, port, err := servers.FreeAddress()
	_, internalPort, internalErr := servers.FreeAddress()
	if err = errors.Join(err, internalErr); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "serve")
	cmd.Stderr = t.Output()
	cmd.Env = append(env,
		"SERVER_HOST="+host, "SERVER_PORT="+port, "INTERNAL_HOST="+host, "INTERNAL_PORT="+internalPort, "ENABLE_ACTOR_SYSTEM=true",
		"NODE_NAME=recorder", "RATE_LIMIT_RPS=0", "CLUSTER_SECRET="+harness.ClusterSecret,
		"DEV_TOKENS=true", "JWT_SECRET="+harness.Secret, "ENFORCE_JTI=false", "ENFORCE_LXM=false", "LOG_LEVEL=error", "DRAIN_DELAY=0s",
	)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed a node that was not stopped
	url := "http://" + host + ":" + port
	harness.Await(t, "the node to be ready", func() bool {
		status, _, _ := harness.Get(t, url+"/health/ready")
		return status == http.StatusOK
	})
	operator := must(admin.NewClient(must(config.AdminClient(harness.ClusterSecret, 0)), "", "https://"+host+":"+internalPort))
	return releaseNode{url, operator, func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // Wait reports a node that has exited early
		if err := cmd.Wait(); err != nil {
			t.Fatal(err)
		}
	}}
}

func writeCompressed(t *testing.T, path string, data []byte) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	must(z.Write(data))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
