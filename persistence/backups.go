package persistence

import (
	"context"
	"time"

	"catbird/conversation"
)

// Backups stores the encrypted backups that devices keep of their history. A backup is a manifest, which the server
// does not read, and the uploads that it names. It is deleted [conversation.BackupLife] after its last manifest.
type Backups interface {
	// PutBackup creates or replaces a backup, unless [Backup.Admit] refuses it. The uploads that it names no longer
	// expire, and the backup's other uploads end.
	PutBackup(ctx context.Context, account string, b Backup) error
	// ListBackups returns an account's backups, newest first. With an id, it returns only that one. Only then does
	// it set Manifest, and Uploads to those that still exist.
	ListBackups(ctx context.Context, account, id string) ([]Backup, error)
	// DeleteBackup deletes a backup with its uploads, if it exists.
	DeleteBackup(ctx context.Context, account, id string) error
}

// Backup is the latest revision of a backup.
type Backup struct {
	ID, Device string
	Revision   int64
	UpdatedAt  time.Time
	Size       int64 // of the uploads; PutBackup ignores it
	Manifest   []byte
	Uploads    []string `db:"-"` // distinct ids
	// Arrived are those of Uploads that PutBackup also confirms, like [Uploads.ConfirmUploads].
	Arrived []string `db:"-"`
}

// BackupState is what a store has when it receives a revision of a backup.
type BackupState struct {
	Revision     int64 // 0 for a new backup
	SameManifest bool
	Backups      int64 // of the account
	Uploads      int64 // how many of the named uploads are live, confirmed, and were created for this backup
}

// Admit reports whether b must be stored. A retry returns false without an error.
func (b *Backup) Admit(stored BackupState) (bool, error) {
	switch {
	case b.Revision == stored.Revision && stored.SameManifest:
		return false, nil
	case b.Revision <= stored.Revision:
		return false, conversation.NewError(conversation.BackupConflict, "revision: must be higher than %d", stored.Revision)
	case stored.Revision == 0 && stored.Backups >= conversation.MaxBackups:
		return false, conversation.NewError(conversation.QuotaExceeded, "an account can have at most %d backups; delete one first", conversation.MaxBackups)
	case stored.Uploads < int64(len(b.Uploads)):
		return false, conversation.NewError(conversation.UploadNotFound, "uploadIds: one is missing, incomplete, or was not created for this backup")
	default:
		return true, nil
	}
}
