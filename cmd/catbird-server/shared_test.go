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

	"catbird/persistence/blob"
	"catbird/server/backups"
	"catbird/test/fakes3"
	"catbird/test/harness"
	"catbird/test/smalldisk"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

// nights makes nightly backups that share their files, and keeps them for two days.
type nights struct {
	*chat
	dir, key string
	env      []string
	bucket   *fakes3.Bucket
	made     int
}

const bucketFolder = "catbird-chat-test/"

func newNights(t *testing.T, dir string) *nights {
	data := sqlitetest.Dir(t)
	node := harness.Start(t, harness.DataDir(data))
	n := &nights{chat: newChat(t, node.URL, node.Admin(t)), dir: dir, bucket: fakes3.Start(t)}
	n.env = []string{
		"DATA_DIR=" + data, "SERVICE_DOMAIN=chat.test", "BACKUP_DIR=" + dir, "BACKUP_DAYS=2d", "BACKUP_SHARE_FILES=true",
		"BACKUP_S3_BUCKET=" + fakes3.Name, "BACKUP_S3_ENDPOINT=" + n.bucket.URL, "BACKUP_S3_ACCESS_KEY_ID=id", "BACKUP_S3_SECRET_ACCESS_KEY=secret",
	}
	n.changeKey()
	return n
}

func (n *nights) changeKey() {
	key, err := age.GenerateHybridIdentity()
	check(n.t, err)
	n.key, n.env = filepath.Join(n.t.TempDir(), "key"), append(n.env, "BACKUP_PUBLIC_KEY="+key.Recipient().String())
	check(n.t, os.WriteFile(n.key, []byte(key.String()), 0o600))
}

// next makes a backup, and dates it back to the day after the previous one. It returns its name without a suffix.
func (n *nights) next() string {
	t := n.t
	t.Helper()
	expectNightly(t, n.env, exitOK, "Copied it")
	all, err := backups.List(n.dir, time.Now())
	check(t, err)
	n.made++
	const layout = "20060102-150405"
	latest := all[len(all)-1]
	now, then := latest.Time.Format(layout), time.Date(2020, 1, n.made, 2, 0, 0, 0, time.UTC).Format(layout)
	check(t, os.Rename(latest.Name, strings.Replace(latest.Name, now, then, 1)))
	local, err := blob.OpenDir(filepath.Join(n.dir, backups.FilesName))
	check(t, err)
	remote, err := blob.OpenS3(blob.S3Config{Bucket: fakes3.Name, Endpoint: n.bucket.URL})
	check(t, err)
	defer remote.Close()
	for _, store := range []blob.Store{local, remote} {
		for entry, err := range store.List(t.Context(), "") {
			check(t, err)
			if start, found := strings.CutSuffix(entry.Key, now); found {
				data, err := blob.Read(t.Context(), store, entry.Key)
				check(t, err)
				check(t, blob.Write(t.Context(), store, start+then, data))
				check(t, store.Delete(t.Context(), entry.Key))
			}
		}
	}
	return "nightly-" + then
}

// expectStored checks the number of files on the disk and in the bucket, and of uploads since its last call.
func (n *nights) expectStored(onDisk, inBucket, uploaded int) {
	n.t.Helper()
	local, err := filepath.Glob(filepath.Join(n.dir, backups.FilesName, "*", "uploads_*"))
	check(n.t, err)
	count := func(lines []string) int {
		return len(slices.DeleteFunc(lines, func(s string) bool { return !strings.Contains(s, "/uploads/") || strings.HasPrefix(s, "DELETE") }))
	}
	if got, want := [3]int{len(local), count(n.bucket.Keys("")), count(n.bucket.TakeChanges())}, [3]int{onDisk, inBucket, uploaded}; got != want {
		n.t.Fatalf("got %v files, want %v", got, want)
	}
}

// download copies the objects with a prefix to a new directory, as an S3 client does, and returns the service's folder.
func (n *nights) download(prefix string) string {
	dir := n.t.TempDir()
	for _, key := range n.bucket.Keys(bucketFolder + prefix) {
		_, _, body := harness.Get(n.t, n.bucket.URL+"/"+fakes3.Name+"/"+key)
		if strings.Contains(body, fileContent) {
			n.t.Errorf("%s is not encrypted", key)
		}
		check(n.t, writePrivate(filepath.Join(dir, key), strings.NewReader(body)))
	}
	return dir + "/" + bucketFolder
}

func (n *nights) expectRestores(name, files string) {
	n.t.Helper()
	expectExit(n.t, nil, exitOK, "Verified "+files, "restore", "--data-dir", n.t.TempDir(), filepath.Join(n.dir, name+".db"))
	expectExit(n.t, nil, exitOK, "Verified "+files, "restore", "--data-dir", n.t.TempDir(), "--key", n.key, n.download("")+name)
}

func TestNightlyBackupsShareTheirFiles(t *testing.T) {
	tier.More(t)
	t.Parallel()
	n := newNights(t, t.TempDir())
	first := n.next()
	n.expectStored(2, 2, 2)

	n.moderate() // erases one file
	n.sendFile(n.owner, "second")
	n.sendFile(n.owner, "third")
	check(t, os.WriteFile(pathOfFile(t, n.dir, n.file), []byte("damaged"), 0o600))
	second := n.next()
	n.expectStored(4, 4, 2)
	n.expectRestores(first, "2 files")

	n.next()
	n.expectStored(3, 3, 0)
	n.expectRestores(second, "3 files")

	n.changeKey()
	n.expectRestores(n.next(), "3 files")
	n.expectStored(3, 6, 3)

	n.env = append(n.env, "BACKUP_SHARE_FILES=false")
	n.next()
	n.expectStored(3, 3, 0)
	n.expectRestores(n.next(), "3 files")
	n.expectStored(0, 0, 0)
}

func TestRenamedBackupKeepsItsFiles(t *testing.T) {
	tier.More(t)
	t.Parallel()
	n := newNights(t, t.TempDir())
	kept, away := filepath.Join(n.dir, "keep.db"), filepath.Join(t.TempDir(), "keep.db")
	check(t, os.Rename(filepath.Join(n.dir, n.next()+".db"), kept))
	check(t, os.WriteFile(filepath.Join(n.dir, "notes.txt"), []byte("not a backup"), 0o600))
	n.moderate() // erases one file
	n.next()
	expectExit(t, nil, exitOK, "Verified 2 files", "restore", "--data-dir", t.TempDir(), kept)

	check(t, os.Rename(kept, away))
	n.next()
	check(t, os.Rename(away, kept))
	expectExit(t, nil, exitFailure, "the folder beside it lacks some", "restore", "--data-dir", t.TempDir(), kept)
}

func TestRestoreNeedsTheSharedFiles(t *testing.T) {
	tier.More(t)
	t.Parallel()
	n := newNights(t, t.TempDir())
	n.bucket.Intercept(func(r *http.Request) (int, string) {
		if strings.HasSuffix(r.URL.Path, n.file) {
			return http.StatusBadRequest, "WrongRegion</Code><Region>eu-west-1</Region><Code>"
		}
		return 0, ""
	})
	expectNightly(t, append(n.env, "BACKUP_DIR="+t.TempDir()), exitFailure, "set BACKUP_S3_REGION=eu-west-1")
	if copies := n.bucket.Keys(bucketFolder + "nightly-2"); len(copies) > 0 {
		t.Errorf("the bucket has %q without its files", copies)
	}
	n.bucket.Intercept(nil)

	name, portable, data := n.next(), filepath.Join(t.TempDir(), "mine.db"), t.TempDir()
	expectExit(t, n.env, exitOK, "Saved", "backup", portable)
	expectExit(t, nil, exitOK, "Verified 2 files", "restore", "--data-dir", t.TempDir(), portable)

	alone := n.download(name) + name
	expectExit(t, nil, exitOK, "lacks 2 files", "restore", "--data-dir", t.TempDir(), "--allow-missing-files", "--key", n.key, alone)
	expectExit(t, nil, exitFailure, "put that folder beside it", "restore", "--data-dir", data, "--key", n.key, alone)
	expectExit(t, n.env, exitOK, "Verified 2 files", "restore", "--data-dir", data, "--key", n.key, alone)
	n.on(harness.Start(t, harness.DataDir(data))).expectFile(n.file, fileContent)
}

func TestSharedFilesNeedRoomOnce(t *testing.T) {
	tier.More(t)
	t.Parallel()
	smalldisk.Run(t, 32<<20, func(t *testing.T, d smalldisk.Disk) { // backups can use 20 MiB
		n := newNights(t, string(d))
		n.env = append(n.env, "BACKUP_DAYS=7")
		upload := func(did string) {
			_, err := n.client.As(did).Upload(t.Context(), n.id, strings.NewReader(strings.Repeat("x", 11<<20)), 11<<20)
			check(t, err)
		}
		upload(n.erased)
		n.next()
		second := n.next()
		n.moderate()
		third := n.next()
		upload(n.owner) // fits only without both backups that have the erased file
		expectNightly(t, n.env, exitOK, "deleted early")
		if exists(filepath.Join(n.dir, second+".db")) || !exists(filepath.Join(n.dir, third+".db")) {
			t.Error("the wrong backups were deleted")
		}
		expectExit(t, nil, exitOK, "Verified 3 files", "restore", "--data-dir", t.TempDir(), "--key", n.key, n.download("")+second)
	})
}
