package sqlite_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"database/sql"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

const uploader = "did:plc:alice"

// filesNode is a database with its files.
type filesNode struct {
	t     *testing.T
	dir   string
	store *sqlite.Store
	files *blob.Dir
}

func newFilesNode(t *testing.T) *filesNode {
	dir := sqlitetest.Dir(t)
	files, err := blob.OpenDir(filepath.Join(dir, "blobs"))
	expectNoError(t, err)
	return &filesNode{t, dir, openDir(t, dir), files}
}

func (n *filesNode) upload(content []byte) string {
	ctx, id, sum := n.t.Context(), conversation.NewUploadID(), sha256.Sum256(content)
	_, err := n.store.CreateUpload(ctx, persistence.NewUpload{
		ID: id, Account: uploader, Size: int64(len(content)), SHA256: sum[:], Life: time.Hour, Quota: 1 << 30, MaxCount: 100,
	})
	expectNoError(n.t, err)
	expectNoError(n.t, n.files.Put(ctx, blob.Object{Key: persistence.UploadKey(id), Size: int64(len(content)), SHA256: sum}, bytes.NewReader(content)))
	expectNoError(n.t, n.store.ConfirmUploads(ctx, uploader, []string{id}))
	return id
}

func (n *filesNode) remove(id string) {
	expectNoError(n.t, n.store.DeleteUpload(n.t.Context(), "", uploader, id))
	expectNoError(n.t, n.files.Delete(n.t.Context(), persistence.UploadKey(id)))
}

// backup returns the results of both passes. It calls hook with 0 after the first pass, 1 before the second, and
// 2 after it.
func (n *filesNode) backup(ctx context.Context, file string, hook func(int)) (passes []filecopy.Result, err error) {
	err = sqlite.Backup(ctx, n.dir, file, func(listed, live persistence.LiveUploads, to *sqlite.Draft) error {
		if len(passes) == 1 {
			hook(1)
		}
		r, err := filecopy.Copy(ctx, filecopy.Job{Listed: listed, Live: live, To: to, From: []filecopy.Source{n.files}})
		hook(2 * len(passes))
		passes = append(passes, r)
		return err
	})
	return passes, err
}

func TestBackupWhileFilesComeAndGo(t *testing.T) {
	n, file := newFilesNode(t), filepath.Join(t.TempDir(), "a.db")
	large, whole := bytes.Repeat([]byte("0123456789"), 250_000), make([]byte, 1<<20)
	want := map[string][]byte{n.upload(large): large, n.upload(whole): whole}
	early, late := n.upload([]byte("deleted before the snapshot")), n.upload([]byte("deleted after the snapshot"))
	want[late] = []byte("deleted after the snapshot")
	var brief string
	passes, err := n.backup(t.Context(), file, func(stage int) {
		switch stage {
		case 0:
			n.remove(early)
			want[n.upload([]byte("new"))] = []byte("new")
			brief = n.upload([]byte("in the snapshot, but gone before it is copied"))
		case 1:
			n.remove(late)
			n.remove(brief)
		}
	})
	if err != nil || passes[1].Lacking() != 0 {
		t.Fatalf("got %+v, %v; want a complete backup", passes, err)
	}
	if data, err := os.ReadFile(file); err != nil || bytes.Contains(data, []byte("deleted before the snapshot")) {
		t.Errorf("the backup has the bytes of a deleted file, or cannot be read: %v", err)
	}
	backup, err := sqlite.OpenReader(t.Context(), file)
	expectNoError(t, err)
	defer func() { expectNoError(t, backup.Close()) }()
	listed, err := backup.ListUploads(t.Context(), "", 10)
	if err != nil || len(listed) != len(want) {
		t.Fatalf("the backup lists %d uploads, want %d: %v", len(listed), len(want), err)
	}
	for id, content := range want {
		body, err := backup.Open(t.Context(), persistence.UploadKey(id))
		expectNoError(t, err)
		if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, content) {
			t.Errorf("got %d bytes and %v, want the file of %d bytes", len(got), err, len(content))
		}
	}

	restored := t.TempDir()
	expectNoError(t, sqlite.Restore(t.Context(), file, restored))
	if got, want := schemaOf(t, restored), schemaOf(t, n.dir); got != want {
		t.Errorf("the restored schema is\n%s\nwant\n%s", got, want)
	}
}

// schemaOf returns all definitions of a database, and the counters of its tables.
func schemaOf(t *testing.T, dir string) (text string) {
	db, err := sql.Open("sqlite", filepath.Join(dir, "catbird.db"))
	expectNoError(t, err)
	defer db.Close()
	expectNoError(t, db.QueryRowContext(t.Context(), `SELECT group_concat(line, char(10) ORDER BY line) FROM (
		SELECT name || coalesce(sql, '') AS line FROM sqlite_schema UNION ALL SELECT name || seq FROM sqlite_sequence)`).Scan(&text))
	return text
}

func TestBackupResumesWithANewSnapshot(t *testing.T) {
	n, backups := newFilesNode(t), t.TempDir()
	n.upload([]byte("copied once"))
	for _, stopAt := range []int{0, 2} {
		ctx, cancel := context.WithCancel(t.Context())
		_, err := n.backup(ctx, filepath.Join(backups, "a.db"), func(stage int) {
			if stage == stopAt {
				cancel()
			}
		})
		if cancel(); !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v, want an interrupted backup", err)
		}
	}
	n.upload([]byte("uploaded in between"))
	passes, err := n.backup(t.Context(), filepath.Join(backups, "b.db"), func(int) {})
	if err != nil || passes[0].Copied != 1 || passes[1].Verified != 2 {
		t.Errorf("got %+v, %v; want one file copied, and both in the snapshot", passes, err)
	}
	expectFiles(t, backups, "b.db")
}

func TestInterruptedRestoreLeavesNoDatabase(t *testing.T) {
	file, dir := filepath.Join(t.TempDir(), "a.db"), t.TempDir()
	expectNoError(t, sqlite.Backup(t.Context(), sqlitetest.Dir(t), file))
	if err := sqlite.Restore(t.Context(), file, dir, func(*sqlite.Reader) error { return context.Canceled }); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the files", err)
	}
	expectFiles(t, dir, ".catbird-partial-restore", "catbird.lock")
	expectNoError(t, sqlite.Restore(t.Context(), file, dir))
}
