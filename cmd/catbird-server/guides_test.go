package main

import (
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"catbird/test/fakes3"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// The tests below run each section about backups that has commands, except those that need a kubelet or systemd.
func TestBackupGuideHasNoOtherCommands(t *testing.T) {
	tier.More(t)
	want := []string{"Back up", "Bans and erasures", "Copies in a bucket", "Move to a new machine", "Restore"}
	if got := slices.Sorted(maps.Keys(guide(t, "backup.md"))); !slices.Equal(got, want) {
		t.Errorf("these sections have commands: %q; the tests know %q", got, want)
	}
	for _, s := range [][2]string{
		{"attachments.md", "After a restore"},
		{"postgresql.md", "Back up PostgreSQL"},
		{"postgresql.md", "Restore PostgreSQL"},
		{"transfer.md", "From one node to a cluster"},
	} {
		if len(guide(t, s[0])[s[1]]) == 0 {
			t.Errorf("%s has no commands under %q", s[0], s[1])
		}
	}
}

// startChat starts the node, and creates a conversation.
func (m *machine) startChat() *chat {
	m.systemctl("start")
	m.awaitReady()
	return newChat(m.t, m.url, m.admin(""))
}

// backUp runs the section "Back up".
func (m *machine) backUp() {
	m.run(guide(m.t, "backup.md")["Back up"]...)
}

// useBucket gives a new bucket to the node and to the shell.
func (m *machine) useBucket() {
	b := servers.SeaweedFS(m.t)
	env := []string{"S3_BUCKET=" + b.Name, "S3_ENDPOINT=" + b.Endpoint, "S3_ACCESS_KEY_ID=" + b.AccessKeyID, "S3_SECRET_ACCESS_KEY=" + b.SecretAccessKey}
	m.settings, m.shell = append(m.settings, env...), append(m.shell, env...)
}

// usePostgres starts a server that has the roles of the guides, and returns the URL of a database without its name.
func (m *machine) usePostgres() string {
	server, err := servers.StartPostgres()
	check(m.t, err)
	m.t.Cleanup(func() {
		m.systemctl("stop")
		server.Close()
	})
	execSQL(m.t, server.URL(), "CREATE ROLE postgres LOGIN SUPERUSER")
	u, err := url.Parse(server.URL())
	check(m.t, err)
	prefix := "postgresql://catbird@" + u.Host + "/"
	m.examples = append(m.examples, "postgresql://catbird@db/", prefix, "postgresql://catbird:…@db/", prefix, "--host=db", "--host="+u.Hostname())
	m.shell = append(m.shell, "PGHOST="+u.Hostname(), "PGPORT="+u.Port(), "PGUSER="+u.User.Username())
	return prefix
}

// sendAndLoseFile sends a file. lose deletes it, and waits until its bytes are gone.
func (c *chat) sendAndLoseFile() (id string, lose func()) {
	id, seq := c.sendFile(c.owner, "deleted after the backup")
	return id, func() {
		download, err := c.client.As(c.owner).GetDownload(c.t.Context(), c.id, id)
		check(c.t, err)
		check(c.t, c.client.As(c.owner).DeleteMessages(c.t.Context(), c.id, seq))
		if strings.HasPrefix(download.URL, "/") {
			download.URL = c.url + download.URL
		}
		harness.Await(c.t, "the file to be deleted", func() bool {
			_, _, body := harness.Get(c.t, download.URL)
			return body != "deleted after the backup"
		})
	}
}

func TestBackupGuideEmbedded(t *testing.T) {
	t.Parallel()
	m, sections := newMachine(t), guide(t, "backup.md")
	c := m.startChat()
	m.backUp()
	c.moderate()
	m.run(sections["Restore"]...)
	c.expectModerated()
	c.expectFile(c.file, fileContent)

	m.run("cp -r /var/lib/catbird/moderation /var/backups/catbird/", "systemctl stop catbird-server", "rm -r /var/lib/private/catbird*")
	m.run(sections["Bans and erasures"]...)
	m.systemctl("start")
	m.awaitReady()
	c.expectModerated()
	c.expectFile(c.file, fileContent)
}

func TestBackupGuideCopiesInABucket(t *testing.T) {
	t.Parallel()
	m, lines, bucket := newMachine(t), guide(t, "backup.md")["Copies in a bucket"], fakes3.Start(t)
	c := m.startChat()
	m.run(lines[0]+" >>../catbird.env", "export BACKUP_S3_BUCKET="+fakes3.Name+" BACKUP_S3_ENDPOINT="+bucket.URL+" BACKUP_S3_ACCESS_KEY_ID=a BACKUP_S3_SECRET_ACCESS_KEY=b",
		"echo DATA_DIR="+m.root+"/var/lib/catbird >>../catbird.env", "catbird-server backup --auto --backup-dir /var/backups/catbird")
	m.run("curl -fsS -o nightly-20270101-020000 "+bucket.URL+"/"+fakes3.Name+"/"+bucket.Keys("")[0], lines[1])
	c.on(harness.Start(t, harness.DataDir(m.root+"/var/tmp/catbird-practice"))).expectFile(c.file, fileContent)
}

// The disk is lost, and only the bucket has the record.
func TestBackupGuideEmbeddedWithBucket(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.useBucket()
	c := m.startChat()
	id, lose := c.sendAndLoseFile()
	m.backUp()
	lose()
	c.moderate()
	m.run("systemctl stop catbird-server", "rm -r /var/lib/private/catbird",
		"catbird-server restore --data-dir /var/lib/private/catbird /var/backups/catbird/20270101-030000.db", "systemctl start catbird-server")
	m.awaitReady()
	c.expectBanned()
	m.run(guide(t, "attachments.md")["After a restore"]...)
	m.awaitReady()
	c.expectModerated()
	c.expectFile(id, "deleted after the backup")
	m.run("catbirdctl check --database=")
}

func TestBackupGuidePostgreSQL(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"directory", "bucket"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			m, sections := newMachine(t), guide(t, "postgresql.md")
			if store == "bucket" {
				m.useBucket()
			}
			database := "DATABASE_URL=" + m.usePostgres() + "catbird"
			m.run("createdb --owner=catbird catbird", database, "export "+database+" DATA_DIR="+m.root+"/var/lib/catbird")
			c := m.startChat()
			id, lose := c.sendAndLoseFile()
			m.run(sections["Back up PostgreSQL"]...)
			lose()
			c.moderate()
			if store == "bucket" { // as on Kubernetes, only the bucket has the record
				m.run("rm /var/lib/catbird/moderation/*")
			}
			m.run(sections["Restore PostgreSQL"]...)
			c.expectModerated()
			c.expectFile(c.file, fileContent)
			c.expectFile(id, "deleted after the backup")
			c.awaitHealth(`"status":"healthy"`)
		})
	}
}

// newMove returns a machine with a single node, and the commands of "From one node to a cluster".
func newMove(t *testing.T) (*machine, *chat, []string) {
	m := newMachine(t)
	b := servers.SeaweedFS(t)
	m.usePostgres()
	m.examples = append(m.examples, "catbird-files", b.Name, "https://s3.example.org", b.Endpoint,
		"S3_ACCESS_KEY_ID=…", "S3_ACCESS_KEY_ID="+b.AccessKeyID, "S3_SECRET_ACCESS_KEY=…", "S3_SECRET_ACCESS_KEY="+b.SecretAccessKey,
		"redis://redis", servers.Redis(t), "CLUSTER_SECRET=…", "CLUSTER_SECRET="+harness.ClusterSecret, "10.0.0.1", "127.0.0.1",
		"GOSSIP_JOIN=catbird-0:7946,catbird-1:7946,catbird-2:7946", "GOSSIP_JOIN=127.0.0.1:"+m.gossip,
		"--keys FILE --audience DID", "--jwt-secret '"+harness.Secret+"'")
	c := m.startChat()
	c.moderate()
	return m, c, guide(t, "transfer.md")["From one node to a cluster"]
}

func TestGuideFromOneNodeToACluster(t *testing.T) {
	t.Parallel()
	m, c, lines := newMove(t)
	m.run(lines...)
	if left, err := filepath.Glob(m.root + "/var/lib/catbird/[bc]*"); err != nil || len(left) > 0 {
		t.Errorf("the guide leaves %q, %v", left, err)
	}
	c.use(m.url, m.admin(harness.ClusterSecret))
	c.expectModerated()
	c.expectFile(c.file, fileContent)
	c.sendFile(c.owner, "a new file")
}

// An operator skips the bucket. The last step then fails, and deletes nothing.
func TestGuideFromOneNodeToAClusterWithoutBucket(t *testing.T) {
	t.Parallel()
	m, c, lines := newMove(t)
	bucket := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return !strings.HasPrefix(line, "S3_") && !strings.HasPrefix(line, "export S3_")
	})
	for _, line := range lines[:len(lines)-2] {
		if strings.HasPrefix(line, "REDIS_URL=") { // a single node still has the files
			c.expectFile(c.file, fileContent)
			c.sendFile(c.owner, "a new file")
		}
		if !slices.Contains(bucket, line) {
			m.run(line)
		}
	}
	c.awaitHealth("most files")
	if out, err := m.try(lines[len(lines)-2]); err == nil || !strings.Contains(out, "most files that the database lists are missing") {
		t.Errorf("the smoke test: got %v, want it to name the missing files", err)
	}
	m.run(bucket...)
	if out, err := m.try(lines[len(lines)-1]); err == nil || !strings.Contains(out, c.file) {
		t.Errorf("the check: got %v, want it to name the missing file", err)
	}
	_, err := os.Stat(pathOfFile(t, m.root, c.file))
	check(t, err)

	m.run("catbird-server import-files /var/lib/catbird", "systemctl restart catbird-server")
	m.awaitReady()
	m.run(lines[len(lines)-2:]...)
	c.expectFile(c.file, fileContent)
}
