package eviction_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"go.uber.org/goleak"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/disk"
	"catbird/server"
	"catbird/server/backups"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/smalldisk"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

const (
	day = 24 * time.Hour
	mib = 1 << 20
	// The members of the group.
	alice, bob = 0, 1
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// host is a node with a new embedded database and one group.
type host struct {
	t     *testing.T
	dir   string
	node  *harness.Node
	api   *catbird.Client
	group *harness.Group
	db    *sql.DB
}

// item is a message, with or without a file.
type item struct {
	seq  int64
	file string
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newHost(t *testing.T, dir string, settings harness.Option) *host {
	h := &host{t: t, dir: dir}
	h.start(settings)
	h.group = harness.NewAcceptedGroup(t, h.api, 2)
	h.db = must(sql.Open("sqlite", filepath.Join(dir, server.EmbeddedFile)+"?_pragma=busy_timeout(30000)"))
	t.Cleanup(func() { _ = h.db.Close() })
	return h
}

// start stops the node if it runs, and starts it with these settings.
func (h *host) start(settings harness.Option) {
	if h.node != nil {
		if err := h.node.Server.Stop(context.WithoutCancel(h.t.Context())); err != nil {
			h.t.Fatal(err)
		}
	}
	h.node = harness.StartWithOptions(h.t, server.Options{
		Config: harness.Settings(harness.DataDir(h.dir), harness.Actors(true), settings), Logger: harness.Logger(h.t),
		ModerationInterval: 50 * time.Millisecond, UnreadInterval: 20 * time.Millisecond,
	})
	h.api = harness.Client(h.t, nil, h.node.URL)
}

func (h *host) as(member int) *catbird.Caller { return h.api.As(h.group.Members[member]) }

func (h *host) upload(member, size int) (string, error) {
	return h.as(member).Upload(h.t.Context(), h.group.ID, bytes.NewReader(make([]byte, size)), int64(size))
}

func (h *host) trySend(member, size int, files ...string) (int64, error) {
	epoch := must(h.as(member).GetEpoch(h.t.Context(), h.group.ID))
	sent, err := h.as(member).SendMessage(h.t.Context(), catbird.SendMessage{ConvoID: h.group.ID, Epoch: epoch, Ciphertext: make([]byte, size), Attachments: files})
	return sent.Seq, err
}

func (h *host) text(member, size int) item { return item{seq: must(h.trySend(member, size))} }

func (h *host) photo(member, size int) item {
	file := must(h.upload(member, size))
	return item{seq: must(h.trySend(member, 1, file)), file: file}
}

// pass simulates that the time d passes, by making all messages and files that much older.
func (h *host) pass(d time.Duration) {
	must(h.db.ExecContext(h.t.Context(), fmt.Sprintf(`BEGIN IMMEDIATE;
		UPDATE messages SET created_at = created_at - %[1]d, expires_at = expires_at - %[1]d;
		UPDATE catbird_attachments SET expires_at = expires_at - %[1]d;
		UPDATE catbird_uploads SET created_at = created_at - %[1]d, writable_until = writable_until - %[1]d, expires_at = expires_at - %[1]d;
		COMMIT`, d.Microseconds())))
}

// has reports whether a member can still get the file of an item, or the message if it has none.
func (h *host) has(i item) bool {
	if i.file == "" {
		return slices.ContainsFunc(harness.ReadLog(h.t, h.api, h.group.ID, h.group.Members[bob]), func(m catbird.Message) bool { return m.Seq == i.seq })
	}
	err := h.as(bob).Download(h.t.Context(), h.group.ID, i.file, io.Discard)
	if err != nil && catbird.NameOf(err) != conversation.UploadNotFound {
		h.t.Fatal(err)
	}
	return err == nil
}

func (h *host) wantKept(items map[string]item) {
	h.t.Helper()
	for name, i := range items {
		if !h.has(i) {
			h.t.Errorf("%s is gone", name)
		}
	}
	if found, err := h.node.Admin(h.t).Integrity(h.t.Context(), ""); err != nil || !found.Clean() {
		h.t.Errorf("integrity check: %+v, %v", found, err)
	}
}

func (h *host) awaitGone(name string, i item) {
	h.t.Helper()
	harness.Await(h.t, name+" to go", func() bool { return !h.has(i) })
}

func (h *host) wantRefusal(err error, what string) {
	h.t.Helper()
	if catbird.NameOf(err) != conversation.QuotaExceeded {
		h.t.Fatalf("%s: got %v, want QuotaExceeded", what, err)
	}
}

func (h *host) awaitMetric(series string) {
	h.t.Helper()
	harness.Await(h.t, series, func() bool {
		_, _, body := harness.Get(h.t, h.node.URL+"/metrics")
		return strings.Contains(body, "storage_evicted_bytes_total"+series+"\n")
	})
}

// report reports a photo of alice, with the MIMI content that names its file.
func (h *host) report(i item) {
	const render, external = 1, 2
	part := []any{render, "", external, "image/jpeg", "catbird:" + h.group.ID + "/" + i.file}
	content := must(cbor.Marshal([]any{make([]byte, 16), nil, []byte{}, nil, nil, map[int]string{}, part}))
	must(h.as(bob).ReportMessage(h.t.Context(), catbird.ReportMessage{ConvoID: h.group.ID, Seq: i.seq, Sender: h.group.Members[alice], Content: content}))
}

// backUp stores a backup of alice, and returns a function that checks it.
func (h *host) backUp() (check func()) {
	const id = "abababababababababababababababab"
	ctx := h.t.Context()
	part := must(h.as(alice).UploadToBackup(ctx, id, bytes.NewReader(make([]byte, 1000)), 1000))
	must(0, h.as(alice).PutBackup(ctx, id, 1, []byte("manifest"), part))
	return func() {
		if err := h.as(alice).Download(ctx, "", part, io.Discard); err != nil {
			h.t.Errorf("download the backup: %v", err)
		}
	}
}

// withChosenYear sets MESSAGE_RETENTION explicitly to a year, which is also the default.
func withChosenYear(settings harness.Option) harness.Option {
	return func(c *config.Config) {
		settings(c)
		c.Policy.MessageRetention = new(conversation.LongRetention)
	}
}

func TestFilesGiveWayAtTheirAccountsQuota(t *testing.T) {
	t.Parallel()
	settings := func(c *config.Config) { c.Attachments.MaxUploadBytes, c.Attachments.QuotaBytes = 40_000, 60_000 }
	h := newHost(t, sqlitetest.Dir(t), withChosenYear(settings))
	kept := map[string]item{"a file with a chosen retention": h.photo(alice, 10_000)}
	h.start(settings)
	checkBackup := h.backUp()
	kept["another account's file"], kept["a reported file"] = h.photo(bob, 10_000), h.photo(alice, 10_000)
	h.report(kept["a reported file"])
	forwarded, oldest := h.photo(alice, 10_000), h.photo(alice, 10_000)
	h.pass(day)
	old := h.photo(alice, 10_000)
	h.pass(2 * day)
	kept["a file of 29 days"] = h.photo(alice, 10_000)
	h.pass(29 * day)
	must(h.trySend(alice, 1, forwarded.file))
	kept["an old file in a new message"], kept["the message of an evicted file"] = forwarded, item{seq: oldest.seq}

	_, err := h.upload(alice, 30_000)
	h.wantRefusal(err, "a file for which the old ones are not enough")
	if !strings.Contains(err.Error(), "use 60000 of 60000 bytes") {
		t.Errorf("the refusal has the wrong usage: %v", err)
	}
	h.wantKept(map[string]item{"the oldest file, after a refusal": oldest})
	h.photo(alice, 10_000)
	h.awaitGone("the oldest file", oldest)
	h.wantKept(map[string]item{"a file that need not go yet": old})
	h.photo(alice, 10_000)
	h.awaitGone("the next file", old)
	_, err = h.upload(alice, 10_000)
	h.wantRefusal(err, "a file when nothing can give way")
	h.wantKept(kept)
	checkBackup()
	h.awaitMetric(`{cause="quota",kind="files"} 20000`)
	if at := must(h.node.Admin(t).Service(t.Context())).EvictedAt; !at.IsZero() {
		t.Errorf("a quota counts as a lack of space at %v", at)
	}
}

func TestMessagesGiveWayAtTheirAccountsQuota(t *testing.T) {
	t.Parallel()
	settings := func(c *config.Config) { c.Moderation.MaxBytes = 100_000 }
	h := newHost(t, sqlitetest.Dir(t), withChosenYear(settings))
	kept := map[string]item{"a message with a chosen retention": h.text(alice, 15_000)}
	h.start(settings)
	must(h.as(alice).AddMembers(t.Context(), catbird.AddMembers{ConvoID: h.group.ID, DIDs: []string{"did:plc:carol"}, Commit: []byte("commit")}))
	log := harness.ReadLog(t, h.api, h.group.ID, h.group.Members[bob])
	kept["a commit"], kept["another account's message"] = item{seq: log[len(log)-1].Seq}, h.text(bob, 15_000)
	reported := h.photo(alice, 1000)
	h.report(reported)
	oldest := h.text(alice, 20_000)
	h.pass(day)
	old := h.text(alice, 20_000)
	h.pass(2 * day)
	kept["a message of 29 days"] = h.text(alice, 20_000)
	h.pass(29 * day)

	h.text(alice, 30_000)
	h.awaitGone("the oldest message", oldest)
	h.wantKept(map[string]item{"a message that need not go yet": old})
	h.text(alice, 50_000)
	h.awaitGone("the next message", old)
	harness.Await(t, "a refusal when nothing can give way", func() bool {
		_, err := h.trySend(alice, 1)
		return catbird.NameOf(err) == conversation.QuotaExceeded
	})
	h.wantKept(kept)
	var live bool
	err := h.db.QueryRowContext(t.Context(), `SELECT NOT deleted AND expires_at > ? FROM catbird_uploads WHERE id = ?`, time.Now().UnixMicro(), reported.file).Scan(&live)
	if err != nil || !live {
		t.Errorf("the reported file of an evicted message is gone: %v", err)
	}
}

// occupy writes a file that leaves only this much of the disk free, and returns its name.
func (h *host) occupy(free int64) string {
	// A write-ahead log that grows would also take space, and make the database enlarge its reserve by 1 MiB.
	must(h.db.ExecContext(h.t.Context(), "PRAGMA wal_checkpoint(RESTART)"))
	f := must(os.CreateTemp(h.dir, "other"))
	must(f.Write(make([]byte, disk.Measure(h.dir).Free-free)))
	must(0, f.Close())
	return f.Name()
}

// oldPhotos stores n photos that are old enough to be evicted.
func (h *host) oldPhotos(n, size int) (photos []item) {
	for range n {
		photos = append(photos, h.photo(bob, size))
		h.pass(time.Hour)
	}
	h.pass(31 * day)
	return photos
}

// awaitRounds waits until the node has measured its disk several times, which it does as often as it evicts.
func (h *host) awaitRounds() {
	h.t.Helper()
	gauge := regexp.MustCompile(`storage_room_bytes\{limit="database"\} .*`)
	room := func() string {
		_, _, body := harness.Get(h.t, h.node.URL+"/metrics")
		return gauge.FindString(body)
	}
	for range 4 {
		before := room()
		must(0, os.WriteFile(filepath.Join(h.dir, rand.Text()), make([]byte, 4096), 0o600))
		harness.Await(h.t, "a measurement of the disk", func() bool { return room() != before })
	}
}

// wantGone checks that exactly the first n items are evicted.
func (h *host) wantGone(when string, items []item, n int) {
	h.t.Helper()
	if n > 0 {
		h.awaitGone(when+": an old item", items[n-1])
	}
	h.awaitRounds()
	for i, it := range items {
		if h.has(it) != (i >= n) {
			h.t.Fatalf("%s: item %d is kept: %v; want the first %d gone", when, i, i < n, n)
		}
	}
}

func TestFilesGiveWayOnlyForNewOnes(t *testing.T) {
	tier.More(t)
	smalldisk.Run(t, 64*mib, func(t *testing.T, d smalldisk.Disk) {
		dir := string(d)
		h := newHost(t, dir, func(c *config.Config) {
			c.Attachments.MaxUploadBytes, c.Attachments.QuotaBytes, c.Attachments.ReserveBytes, c.Backups.Days = 2*mib, 13*mib, 16*mib, 0
		})
		checkBackup := h.backUp()
		reported, text := h.photo(alice, 1000), h.text(alice, 1000)
		h.report(reported)
		old := h.oldPhotos(12, mib)
		h.wantGone("with room", old, 0)

		other := h.occupy(20 * mib) // 8 MiB below the margin
		h.text(alice, 1000)
		h.wantGone("after another program has taken space", old, 0)
		h.photo(alice, mib+mib/8)
		h.wantGone("after an upload", old, 2)
		h.awaitMetric(`{cause="space",kind="files"} 2.097152e+06`)
		if must(h.node.Admin(t).Service(t.Context())).EvictedAt.IsZero() {
			t.Error("the status has no eviction")
		}

		must(0, os.Remove(other))
		other = h.occupy(10 * mib)
		_, err := h.upload(alice, mib)
		h.wantRefusal(err, "a file far below the reserve")
		h.wantGone("after that refusal", old, 2)

		must(0, os.Remove(other))
		h.occupy(16*mib + mib/2)
		h.photo(alice, mib+mib/8)
		h.wantGone("after an upload at the reserve", old, 4)

		// A restore leaves hard links, so that deletions free nothing.
		must(0, filepath.WalkDir(filepath.Join(dir, "blobs"), func(path string, e os.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			return os.Link(path, filepath.Join(dir, "link-"+e.Name()))
		}))
		h.occupy(16*mib - mib/2)
		for range 5 {
			_, err = h.upload(alice, mib)
			h.wantRefusal(err, "a file for which deletions free nothing")
		}
		h.wantGone("after deletions that free nothing", old, 6)
		h.wantKept(map[string]item{"a reported file": reported, "an old message, while the database has room": text})
		checkBackup()
	})
}

func TestNothingGivesWayForARefusedUpload(t *testing.T) {
	t.Parallel()
	h := newHost(t, sqlitetest.Dir(t), func(c *config.Config) {
		c.Attachments.MaxUploadBytes, c.Attachments.QuotaBytes, c.Attachments.TotalBytes = 6*mib, 6*mib, 12*mib
	})
	old := h.oldPhotos(2, mib)
	h.photo(alice, 6*mib)
	_, err := h.upload(alice, 5*mib)
	h.wantRefusal(err, "a file above its account's quota")
	h.wantGone("after the refusal", old, 0)
	h.photo(bob, 5*mib)
	h.awaitGone("an old file, for an upload that is accepted", old[0])
}

func TestFilesOfTheLargestAccountGiveWayFirst(t *testing.T) {
	t.Parallel()
	h := newHost(t, sqlitetest.Dir(t), func(c *config.Config) {
		c.Attachments.MaxUploadBytes, c.Attachments.QuotaBytes, c.Attachments.TotalBytes = 2*mib, 12*mib, 12*mib
	})
	oldest := h.photo(alice, mib/8)
	h.pass(day)
	large := h.oldPhotos(4, 2*mib)
	h.photo(bob, mib-mib/16) // Space is now short, but this upload is too small to displace one of the large files.
	h.awaitRounds()
	h.wantKept(map[string]item{"the oldest file, of a small account": oldest})
	h.photo(bob, mib/2)
	h.wantGone("after another upload", large, 1)
	h.wantKept(map[string]item{"the oldest file, at the end": oldest})
}

func TestBackupFindsRoomOnADiskThatMembersFill(t *testing.T) {
	tier.More(t)
	smalldisk.Run(t, 64*mib, func(t *testing.T, d smalldisk.Disk) {
		dir := string(d)
		h := newHost(t, dir, func(c *config.Config) { c.Attachments.MaxUploadBytes, c.Backups.Days = mib, 7 })
		h.oldPhotos(16, mib)
		h.occupy(28 * mib)
		const today = 7
		for range today {
			h.photo(alice, mib)
		}
		next := backups.Backup{Size: today*mib + disk.Occupied(filepath.Join(dir, server.EmbeddedFile))}
		harness.Await(t, "room for the backup", func() bool {
			_, _, err := backups.Room{Space: disk.Measure(dir), Next: next, Days: 7}.Displaced()
			return err == nil
		})
	})
}

func TestMessagesGiveWayOnlyForNewOnes(t *testing.T) {
	tier.More(t)
	smalldisk.Run(t, 64*mib, func(t *testing.T, d smalldisk.Disk) {
		dir := string(d)
		h := newHost(t, dir, func(*config.Config) {})
		var old []item
		for range 6 {
			old = append(old, h.text(alice, 50_000))
		}
		h.pass(31 * day)
		// The log is reused from its start, so that it takes no more of the disk.
		must(h.db.ExecContext(t.Context(), "PRAGMA wal_checkpoint(RESTART)"))
		h.wantGone("with room", old, 0)
		h.occupy(mib + mib/2) // the database has half of the room that it wants
		h.wantGone("after another program has taken space", old, 0)
		recent := h.text(bob, 60_000)
		h.awaitGone("the oldest message", old[0])
		h.awaitRounds()
		h.wantKept(map[string]item{"the new message": recent, "a message beyond twice its size": old[4]})
	})
}
