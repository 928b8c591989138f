package upgrade

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"filippo.io/age"

	"catbird/persistence/filecopy"
	"catbird/server/backups"
	"catbird/test/fakes3"
	"catbird/test/harness"
)

// makeNightly has a release make a nightly backup in dir, and copy it into a bucket.
func makeNightly(t *testing.T, program, dataDir, dir string, shareFiles bool) (*fakes3.Bucket, *age.X25519Identity) {
	//nolint:staticcheck // This is the kind of key that catbirdctl backup-key creates.
	bucket, key := fakes3.Start(t), must(age.GenerateX25519Identity())
	for name, value := range map[string]string{
		"BACKUP_DIR": dir, "SERVICE_DOMAIN": "chat.test", "BACKUP_PUBLIC_KEY": key.Recipient().String(), "BACKUP_SHARE_FILES": strconv.FormatBool(shareFiles),
		"BACKUP_S3_BUCKET": fakes3.Name, "BACKUP_S3_ENDPOINT": bucket.URL, "BACKUP_S3_ACCESS_KEY_ID": "id", "BACKUP_S3_SECRET_ACCESS_KEY": "secret",
	} {
		t.Setenv(name, value)
	}
	run(t, program, "backup", "--auto", "--data-dir", dataDir)
	return bucket, key
}

// recordNightly saves the encrypted copy that a nightly backup puts into a bucket, and the key that decrypts it.
// Decrypting the copy yields the backup on the disk, so one recording serves for both.
func recordNightly(t *testing.T, release, program, dataDir string) {
	dir := t.TempDir()
	bucket, key := makeNightly(t, program, dataDir, dir, false)
	_, _, encrypted := harness.Get(t, bucket.URL+"/"+fakes3.Name+"/"+bucket.Keys("")[0])
	writeFile(t, fixturePath(release, "nightly", ".age"), []byte(encrypted))
	writeFile(t, fixturePath(release, "nightly", ".key"), []byte("# Opens only the test data beside it.\n"+key.String()+"\n"))
	if onDisk := must(filepath.Glob(dir + "/nightly-*"))[0]; !bytes.Equal(readNightly(release), must(os.ReadFile(onDisk))) {
		t.Fatal("the copy in the bucket differs from the backup on the disk")
	}
}

func readNightly(release string) []byte {
	read := func(extension string) io.Reader {
		return bytes.NewReader(must(os.ReadFile(fixturePath(release, "nightly", extension))))
	}
	return must(io.ReadAll(must(age.Decrypt(read(".age"), must(age.ParseIdentities(read(".key")))...))))
}

// recordShared saves a nightly backup that shares its files. The archive has the backup directory as "disk", the
// contents of the bucket as "bucket", and their key.
func recordShared(t *testing.T, release, program, dataDir string) {
	root := t.TempDir()
	bucket, key := makeNightly(t, program, dataDir, filepath.Join(root, "disk"), true)
	for _, name := range bucket.Keys("") {
		_, _, object := harness.Get(t, bucket.URL+"/"+fakes3.Name+"/"+name)
		writeFile(t, filepath.Join(root, "bucket", name[strings.Index(name, "nightly-"):]), []byte(object))
	}
	writeFile(t, filepath.Join(root, "key"), []byte(key.String()+"\n"))
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	if err := errors.Join(archive.AddFS(os.DirFS(root)), archive.Close()); err != nil {
		t.Fatal(err)
	}
	writeFile(t, fixturePath(release, "shared", ".zip"), b.Bytes())
}

// readShared returns the backup of [recordShared] and its files, from the disk or as downloaded from the bucket.
func readShared(t *testing.T, release string, downloaded bool) ([]byte, []filecopy.Source) {
	root, archive := t.TempDir(), must(zip.OpenReader(fixturePath(release, "shared", ".zip")))
	if err := errors.Join(os.CopyFS(root, archive), archive.Close()); err != nil {
		t.Fatal(err)
	}
	if !downloaded {
		backup := must(filepath.Glob(root + "/disk/nightly-2*"))[0]
		return must(os.ReadFile(backup)), []filecopy.Source{backups.FilesBeside(backup)}
	}
	backup := must(filepath.Glob(root + "/bucket/nightly-2*"))[0]
	keys := must(age.ParseIdentities(bytes.NewReader(must(os.ReadFile(root + "/key")))))
	plain := must(age.Decrypt(bytes.NewReader(must(os.ReadFile(backup))), keys...))
	return must(io.ReadAll(plain)), []filecopy.Source{backups.DownloadedFiles(backup, keys)}
}
