package backups

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"
	"go.uber.org/goleak"

	"catbird/server/config"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

var noon = time.Date(2027, 3, 31, 12, 0, 0, 0, time.UTC)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// aged returns backups of 1 GiB that were made so many hours ago.
func aged(hours ...int) (all []Backup) {
	for _, h := range hours {
		all = append(all, Backup{Time: noon.Add(-time.Duration(h) * time.Hour), Size: 1 << 30})
	}
	return all
}

func TestExpired(t *testing.T) {
	for name, test := range map[string]struct {
		all  []Backup
		want int
	}{
		"none":            {nil, 0},
		"every night":     {aged(96, 72, 48, 24, 0), 2},
		"many today":      {aged(48, 24, 4, 3, 2, 1, 0), 0},
		"after an outage": {aged(1048, 1024, 1000, 0), 1},
	} {
		if got := Expired(test.all, 3); !slices.Equal(got, test.all[:test.want]) {
			t.Errorf("%s: got %d, want the oldest %d", name, len(got), test.want)
		}
	}
}

func TestDisplaced(t *testing.T) {
	for name, c := range map[string]struct {
		all           []Backup
		free          int64 // in GiB; the next backup needs 1, and 3 must stay free
		before, after []Backup
		fails         bool
	}{
		"enough room":                  {all: aged(72, 48, 24), free: 4},
		"the oldest":                   {all: aged(72, 48, 24), free: 2, before: aged(72, 48)},
		"never the latest":             {all: aged(72, 48, 24), free: 1, fails: true},
		"the first leaves the reserve": {free: 3, fails: true},
		"the same day's first":         {all: aged(48, 25, 24, 2, 1), free: 2, before: aged(25, 2)},
		"what expires anyway":          {all: aged(96, 72, 48, 25, 24), free: 3, before: aged(96)},
		"today's afterward":            {all: aged(48, 24, 1), free: 3, after: aged(1)},
		"no room for both of today":    {all: aged(48, 24, 1), free: 2, before: aged(48, 24)},
	} {
		room := Room{Size: 40 << 30, Free: c.free << 30, All: c.all, Next: aged(0)[0], Days: 4, Release: func(b Backup) int64 { return b.Size }}
		if before, after, err := room.Displaced(); (err != nil) != c.fails || !slices.Equal(before, c.before) || !slices.Equal(after, c.after) {
			t.Errorf("%s: got %v and %v, %v", name, before, after, err)
		}
	}
}

func TestListHasOnlyNightlyBackups(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"20270101-030000.db", "nightly-20270101-030000.db.gz", "nightly-20270101-030000", "nightly-20990101-030000.db"} {
		check(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	var want []Backup
	for range 2 { // in the same second
		want = append(want, Next(dir, noon))
		check(t, os.WriteFile(want[len(want)-1].Name, nil, 0o600))
	}
	if got, err := List(dir, noon); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestCopiesInARealBucket(t *testing.T) {
	tier.Long(t, "starts SeaweedFS")
	s3 := servers.SeaweedFS(t)
	key, err := age.GenerateHybridIdentity()
	check(t, err)
	cfg := &config.Backups{
		PublicKey: key.Recipient().String(), S3Bucket: s3.Name, S3Endpoint: s3.Endpoint, S3AccessKeyID: s3.AccessKeyID, S3SecretAccessKey: config.Secret(s3.SecretAccessKey),
	}
	bucket, err := OpenBucket(cfg, "did:web:chat.example.org")
	check(t, err)
	defer bucket.Close()
	var keys []string
	for day, size := range []int64{100, 20 << 20, 100} { // the second has three parts
		backup, content := Next(t.TempDir(), noon.AddDate(0, 0, day)), make([]byte, size)
		_, _ = rand.Read(content) // never fails
		check(t, os.WriteFile(backup.Name, content, 0o600))
		name, err := bucket.Copy(t.Context(), backup)
		check(t, err)
		check(t, bucket.Prune(t.Context(), backup, 2))
		keys = append(keys, name)

		object, err := bucket.s3.Open(t.Context(), name)
		check(t, err)
		plain, err := age.Decrypt(object, key)
		check(t, err)
		if got, err := io.ReadAll(plain); err != nil || !bytes.Equal(got, content) {
			t.Errorf("the copy of %d bytes has %d, %v", size, len(got), err)
		}
		check(t, object.Close())
	}

	broken := io.MultiReader(io.LimitReader(rand.Reader, 9<<20), iotest.ErrReader(io.ErrUnexpectedEOF))
	if err := bucket.s3.PutStream(t.Context(), bucket.prefix+"broken", broken, 0); err == nil {
		t.Error("a part of a stream was stored as a whole")
	}
	var kept []string
	for entry, err := range bucket.s3.List(t.Context(), "") {
		check(t, err)
		kept = append(kept, entry.Key)
	}
	if slices.Sort(kept); !slices.Equal(kept, keys[1:]) || !strings.HasPrefix(kept[0], "catbird-chat-example-org/nightly-2027") {
		t.Errorf("the bucket has %q, want %q", kept, keys[1:])
	}
}
