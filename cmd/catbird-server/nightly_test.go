package main

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"catbird/internal/disk"
	"catbird/server/backups"
	"catbird/server/config"
	"catbird/test/fakes3"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/smalldisk"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

// expectNightly runs the command of catbird-backup.service.
func expectNightly(t *testing.T, env []string, wantCode int, want string) {
	t.Helper()
	unit, err := config.ReadEnvFile("../../deploy/systemd/catbird-backup.service")
	check(t, err)
	expectExit(t, env, wantCode, want, strings.Fields(unit["ExecStart"])[1:]...)
}

// addBackup puts a file in the place of a backup that was made some days ago.
func addBackup(t *testing.T, dir string, days, size int) string {
	name := backups.Next(dir, time.Now().AddDate(0, 0, -days)).Name
	check(t, os.WriteFile(name, make([]byte, size), 0o600))
	return name
}

// The machine is lost with its settings. The host has only the key, and the copy in the bucket.
func TestPrivateServiceIsRestoredFromTheBucket(t *testing.T) {
	tier.More(t)
	t.Parallel()
	data, dir, bucket := sqlitetest.Dir(t), t.TempDir(), fakes3.Start(t)
	node := startNode(t, harness.DataDir(data), "PRIVATE_SERVICE=true", `OPERATOR_CONTACT=Al "\" Ice`, "ALLOWED_ACCOUNTS="+staying)
	_, err := node.Admin("a").Allow(t.Context(), joining)
	check(t, err)
	key, err := age.GenerateHybridIdentity()
	check(t, err)
	settings := filepath.Join(dir, "catbird.env")
	check(t, os.WriteFile(settings, []byte(strings.Join([]string{
		"DATA_DIR=" + data, "SERVICE_DOMAIN=chat.test", "BACKUP_DIR=" + dir, "BACKUP_DAYS=2", "BACKUP_PUBLIC_KEY=" + key.Recipient().String(),
		"BACKUP_S3_BUCKET=" + fakes3.Name, "BACKUP_S3_ENDPOINT=" + bucket.URL, "BACKUP_S3_ACCESS_KEY_ID=id", "BACKUP_S3_SECRET_ACCESS_KEY=secret",
	}, "\n")), 0o600))
	env := []string{"CATBIRD_ENV_FILE=" + settings}
	const prefix = "catbird-chat-test/nightly-"
	for _, name := range []string{prefix + "20200101-000000", prefix + "20200102-000000", "catbird-other-test/nightly-20200101-000000"} {
		bucket.Set(name, "", time.Now())
	}
	expired, kept := addBackup(t, dir, 9, 0), addBackup(t, dir, 8, 0)

	expectNightly(t, env, exitOK, "Copied it, encrypted")
	copies := bucket.Keys(prefix)
	if exists(expired) || !exists(kept) || len(copies) != 2 || copies[0] != prefix+"20200102-000000" || len(bucket.Keys("catbird-other")) != 1 {
		t.Fatalf("the expired backup exists: %v; the next one: %v; the bucket has %q", exists(expired), exists(kept), bucket.Keys(""))
	}
	_, _, encrypted := harness.Get(t, bucket.URL+"/"+fakes3.Name+"/"+copies[1])
	if strings.Contains(encrypted, staying) {
		t.Error("the copy is not encrypted")
	}
	bucket.Intercept(fakes3.Deny(http.MethodPut))
	expectNightly(t, env, exitFailure, "on this machine, but not in the bucket")

	other, err := age.GenerateHybridIdentity()
	check(t, err)
	for name, content := range map[string]string{"copy": encrypted, "half": encrypted[:len(encrypted)/2], "key": "\ufeff " + key.String() + " \r\n", "other": other.String()} {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	data = filepath.Join(t.TempDir(), "data")
	expectExit(t, nil, exitUsage, "--key", "restore", "--data-dir", data, dir+"/copy")
	expectExit(t, nil, exitFailure, "another key", "restore", "--data-dir", data, "--key", dir+"/other", dir+"/copy")
	expectExit(t, nil, exitFailure, "incomplete", "restore", "--data-dir", data, "--key", dir+"/key", dir+"/half")
	expectExit(t, nil, exitOK, "was private", "restore", "--data-dir", data, "--key", dir+"/key", dir+"/copy")
	if exists(filepath.Join(data, decryptedName)) {
		t.Error("the decrypted copy is left")
	}

	postgres := "DATABASE_URL=" + servers.Postgres(t)
	expectExit(t, []string{postgres}, exitOK, "", "transfer", "--data-dir", data)
	for _, start := range []struct {
		env    []string
		public bool
	}{{nil, false}, {[]string{postgres}, false}, {[]string{"PRIVATE_SERVICE=false"}, true}, {nil, true}} {
		node = startNode(t, harness.DataDir(data), start.env...)
		n, err := node.Node("a")
		check(t, err)
		expectAdmitted(t, n, map[string]bool{staying: true, joining: true, leaving: start.public})
		if _, err := node.Client(t, "a").As(leaving).GetConvos(t.Context(), 1, ""); err != nil && !strings.Contains(err.Error(), `Al "\" Ice`) {
			t.Errorf("the refusal lacks the contact: %v", err)
		}
		_, err = node.Stop(t.Context(), "a")
		check(t, err)
	}
}

func TestNightlyBackupIsSkipped(t *testing.T) {
	tier.More(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	expectNightly(t, []string{"BACKUP_DIR=" + dir, "DATABASE_URL=postgresql://127.0.0.1:1/x"}, exitOK, "pg_dump")
	expectNightly(t, []string{"BACKUP_DIR=" + dir, "BACKUP_DAYS=0"}, exitOK, "BACKUP_DAYS is 0")
	expectNightly(t, []string{"BACKUP_DIR=" + dir, "DATA_DIR=" + t.TempDir()}, exitFailure, "no Catbird database")
	if exists(dir) {
		t.Error("the directory was created")
	}
}

func TestInstalledSettingsApplyOnlyToTheInstalledData(t *testing.T) {
	tier.More(t)
	t.Parallel()
	installed, dir := sqlitetest.Dir(t), t.TempDir()
	check(t, os.WriteFile(dir+"/catbird.env", []byte("DATABASE_URL=postgresql://127.0.0.1:1/x\nDATA_DIR="+installed), 0o600))
	env := []string{"CATBIRD_ENV_FILE=" + dir + "/catbird.env"}
	expectExit(t, env, exitUsage, "pg_dump", "backup", dir+"/1.db")
	expectExit(t, env, exitUsage, "pg_dump", "backup", "--data-dir", installed+"/", dir+"/1.db")
	expectExit(t, env, exitOK, "Saved", "backup", "--data-dir", sqlitetest.Dir(t), dir+"/1.db")
	expectExit(t, env, exitOK, "does not record whether the service was private", "restore", "--data-dir", dir+"/restored", dir+"/1.db")
}

func TestNightlyBackupsDoNotFillTheDisk(t *testing.T) {
	tier.More(t)
	t.Parallel()
	const size = 32 << 20
	smalldisk.Run(t, size, func(t *testing.T, d smalldisk.Disk) {
		dir, data := string(d), sqlitetest.Dir(t)
		n := harness.Start(t, harness.DataDir(data))
		c := newChat(t, n.URL, n.Admin(t))
		c.sendFile(c.owner, strings.Repeat("x", 3<<20)) // as a file and as a message
		env := []string{"BACKUP_DIR=" + dir, "DATA_DIR=" + data}
		oldest, older, last := addBackup(t, dir, 3, 6<<20), addBackup(t, dir, 2, 6<<20), addBackup(t, dir, 1, 6<<20)
		expectNightly(t, env, exitOK, "deleted early")
		if free := disk.Measure(dir).Free; exists(oldest) || !exists(older) || !exists(last) || free < backups.LowSpace(size)*3/2 {
			t.Fatalf("%d bytes are free; the backups exist: %v %v %v", free, exists(oldest), exists(older), exists(last))
		}

		c.sendFile(c.owner, strings.Repeat("y", 5<<20))
		before, err := backups.List(dir, time.Now())
		check(t, err)
		expectNightly(t, env, exitFailure, "free some space")
		if after, err := backups.List(dir, time.Now()); err != nil || !slices.Equal(before, after) {
			t.Errorf("a failed backup has changed %v to %v, %v", before, after, err)
		}
		expectNightly(t, append(env, "BACKUP_FILES=false"), exitOK, "without files")
	})
}

func TestNightlyBackupOfRelease05IsRestored(t *testing.T) {
	tier.More(t)
	t.Parallel()
	const recorded = "../../test/upgrade/testdata/a819d140-nightly"
	data := t.TempDir()
	expectExit(t, nil, exitOK, "Restored", "restore", "--data-dir", data, "--key", recorded+".key", recorded+".age")
	expectCleanData(t, harness.Start(t, harness.DataDir(data)))
}
