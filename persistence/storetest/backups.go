package storetest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var backupTests = []test{
	{name: "BackupKeepsWhatItNames", run: backupKeepsWhatItNames},
	{name: "BackupRefusesMissingUploads", run: backupRefusesMissingUploads},
	{name: "BackupConfirmsWhatHasArrived", run: backupConfirmsWhatHasArrived},
	{name: "BackupHasOneWriter", run: backupHasOneWriter},
	{name: "BackupsHaveTheirOwnLimits", run: backupsHaveTheirOwnLimits},
	{name: "BackupsEnd", ownStore: true, run: backupsEnd},
}

func newBackup(id string, revision int64, uploads ...string) persistence.Backup {
	return persistence.Backup{
		ID: id, Device: "phone", Revision: revision, UpdatedAt: time.Now(), Manifest: fmt.Append(nil, "manifest ", revision), Uploads: uploads,
	}
}

// backupPart returns a confirmed upload for a backup.
func (f *fixture) backupPart(account, backup string) string {
	f.t.Helper()
	u := newFile("", account)
	u.Backup = backup
	f.ok(f.Store.ConfirmUploads(f.ctx, account, []string{f.createUpload(u)}), "confirm")
	return u.ID
}

func (f *fixture) backups(account, id string) []persistence.Backup {
	f.t.Helper()
	found, err := f.Store.ListBackups(f.ctx, account, id)
	f.ok(err, "list backups")
	return found
}

func backupKeepsWhatItNames(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	kept, replaced, abandoned, other := f.backupPart(alice, "a"), f.backupPart(alice, "a"), f.backupPart(alice, "a"), f.backupPart(alice, "b")
	f.ok(f.Store.PutBackup(f.ctx, alice, newBackup("b", 1, other)), "store another backup")
	f.ok(f.Store.PutBackup(f.ctx, alice, newBackup("a", 1, kept, replaced)), "store")
	added := f.backupPart(alice, "a")
	next := newBackup("a", 3, kept, added)
	next.UpdatedAt = next.UpdatedAt.Add(time.Second)
	f.ok(f.Store.PutBackup(f.ctx, alice, next), "store the next revision")
	f.ok(f.Store.DeleteUpload(f.ctx, "", alice, kept), "delete a named upload")
	for id, want := range map[string]bool{kept: true, added: true, other: true, replaced: false, abandoned: false} {
		equal(f, f.canDownload("", alice, id), want, "download")
	}
	equal(f, f.canDownload("", f.did("bob"), kept), false, "download by another account")

	describe := func(b persistence.Backup) string {
		return fmt.Sprintf("%s %s %d %d %q %v", b.ID, b.Device, b.Revision, b.Size, b.Manifest, b.Uploads)
	}
	all, one := f.backups(alice, ""), f.backups(alice, "a")
	equal(f, len(all)+len(one), 3, "backups")
	equal(f, describe(all[0])+", "+describe(all[1]), `a phone 3 20 "" [], b phone 1 10 "" []`, "the list")
	equal(f, describe(one[0]), fmt.Sprint(`a phone 3 20 "manifest 3" `, slices.Sorted(slices.Values(next.Uploads))), "one backup")
	equal(f, len(f.backups(f.did("bob"), "a")), 0, "backups of another account")

	f.ok(f.Store.PutBackup(f.ctx, alice, newBackup("a", 4)), "store a revision without uploads")
	equal(f, f.canDownload("", alice, kept), false, "download of what no revision names")
}

func backupConfirmsWhatHasArrived(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	first, second := newFile("", alice), newFile("", alice)
	first.Backup, second.Backup = "a", "a"
	b := newBackup("a", 1, f.createUpload(first), f.createUpload(second))
	b.Arrived = b.Uploads[:1]
	f.failsWith(f.Store.PutBackup(f.ctx, alice, b), conversation.UploadNotFound, "store before an upload has arrived")
	equal(f, len(f.backups(alice, "")), 0, "backups after the refusal")
	b.Arrived = b.Uploads
	f.ok(f.Store.PutBackup(f.ctx, alice, b), "store")
	pending, err := f.Store.PendingUploads(f.ctx, alice, b.Uploads)
	f.ok(err, "read pending uploads")
	equal(f, len(pending), 0, "pending uploads")

	forNextRevision := f.backupPart(alice, "a")
	f.ok(f.Store.PutBackup(f.ctx, alice, b), "retry")
	equal(f, f.canDownload("", alice, forNextRevision), true, "download of a newer upload after the retry")
}

func backupRefusesMissingUploads(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	first, deleted, pending := f.backupPart(alice, "a"), f.backupPart(alice, "a"), newFile("", alice)
	f.ok(f.Store.PutBackup(f.ctx, alice, newBackup("a", 1, first)), "store")
	pending.Backup = "a"
	for what, id := range map[string]string{
		"unknown": "unknown", "deleted": deleted, "pending": f.createUpload(pending), "private": f.arrived("", alice),
		"of another backup": f.backupPart(alice, "b"), "of another account": f.backupPart(f.did("bob"), "a"),
	} {
		f.failsWith(f.Store.PutBackup(f.ctx, alice, newBackup("a", 2, id)), conversation.UploadNotFound, "an upload that is "+what)
	}
	equal(f, fmt.Sprint(f.backups(alice, "a")[0].Uploads), fmt.Sprint([]string{first}), "uploads after the refusals")
}

func backupHasOneWriter(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	copies, errs := make([]persistence.Backup, 8), make([]error, 8)
	var wg sync.WaitGroup
	for i := range copies {
		copies[i] = newBackup("a", 2)
		copies[i].Manifest = []byte{byte(i)}
		wg.Go(func() { errs[i] = f.Store.PutBackup(f.ctx, alice, copies[i]) })
	}
	wg.Wait()
	winner := slices.Index(errs, nil)
	for _, err := range slices.Delete(errs, winner, winner+1) {
		f.failsWith(err, conversation.BackupConflict, "the same revision with another manifest")
	}
	later := f.backupPart(alice, "a")
	f.ok(f.Store.PutBackup(f.ctx, alice, copies[winner]), "retry")
	equal(f, f.canDownload("", alice, later), true, "download of the next part after a retry")
	f.failsWith(f.Store.PutBackup(f.ctx, alice, newBackup("a", 1)), conversation.BackupConflict, "a lower revision")
}

func backupsHaveTheirOwnLimits(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	for _, backups := range [][2]string{{"a", "b"}, {"", ""}} {
		u := newFile("", alice)
		u.Size, u.Backup = u.Quota, backups[0]
		f.createUpload(u)
		u.ID, u.Size, u.Backup = conversation.NewUploadID(), 1, backups[1]
		f.refusesUpload(u, conversation.QuotaExceeded, "beyond the quota")
	}
	for i := range conversation.MaxBackups {
		f.ok(f.Store.PutBackup(f.ctx, alice, newBackup(fmt.Sprint(i), 1)), "store")
	}
	f.failsWith(f.Store.PutBackup(f.ctx, alice, newBackup("one more", 1)), conversation.QuotaExceeded, "too many backups")
	f.ok(f.Store.PutBackup(f.ctx, alice, newBackup("0", 2)), "store the next revision")
}

func backupsEnd(_ *testing.T, f *fixture) {
	alice, parts := f.did("alice"), map[string]string{}
	for id, age := range map[string]time.Duration{"deleted": 0, "expired": conversation.BackupLife + time.Hour, "kept": conversation.BackupLife - time.Hour} {
		u := newFile("", alice)
		u.Backup, parts[id] = id, u.ID
		f.ok(f.Store.ConfirmUploads(f.ctx, alice, []string{f.createUpload(u)}), "confirm")
		b := newBackup(id, 1, u.ID)
		b.UpdatedAt = b.UpdatedAt.Add(-age)
		f.ok(f.Store.PutBackup(f.ctx, alice, b), "store")
	}
	f.ok(f.Store.DeleteBackup(f.ctx, f.did("bob"), "kept"), "delete as another account")
	f.ok(f.Store.DeleteBackup(f.ctx, alice, "deleted"), "delete")
	_, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{}, 100)
	f.ok(err, "clean up")
	left := f.backups(alice, "")
	equal(f, len(left) == 1 && left[0].ID == "kept", true, "only the backup of the last year is left")
	equal(f, fmt.Sprint(f.takeExpired(time.Hour)), fmt.Sprint(map[string]bool{parts["deleted"]: true, parts["expired"]: true}), "uploads to delete")

	files, err := f.Store.AccountRecords(f.ctx, alice, persistence.RecordFile, "", 10)
	f.ok(err, "export the files")
	equal(f, len(files) == 1 && files[0].Text == "kept" && files[0].Until.Equal(conversation.KeptForever), true, "the named upload does not expire")
}
