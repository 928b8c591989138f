package upgrade

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"catbird/test/fakes3"
	"catbird/test/harness"
)

// recordNightly saves the encrypted copy that a nightly backup puts into a bucket, and its key. The backup on the disk
// is the decrypted copy, so one recording serves for both.
func recordNightly(t *testing.T, release, program, dataDir string) {
	dir, bucket, key := t.TempDir(), fakes3.Start(t), must(age.GenerateX25519Identity())
	for name, value := range map[string]string{
		"BACKUP_DIR": dir, "SERVICE_DOMAIN": "chat.test", "BACKUP_PUBLIC_KEY": key.Recipient().String(),
		"BACKUP_S3_BUCKET": fakes3.Name, "BACKUP_S3_ENDPOINT": bucket.URL, "BACKUP_S3_ACCESS_KEY_ID": "id", "BACKUP_S3_SECRET_ACCESS_KEY": "secret",
	} {
		t.Setenv(name, value)
	}
	run(t, program, "backup", "--auto", "--data-dir", dataDir)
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
