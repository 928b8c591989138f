package router

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/router/xrpc"
)

var errBackupsDisabled = conversation.NewError(conversation.UploadsDisabled, "this service keeps no backups: it has no store for files, or HISTORY_QUOTA_BYTES is 0")

// backupQuota returns 0 if the service accepts no backups.
func (rt *Router) backupQuota() int64 {
	if rt.config.Files.Store == nil {
		return 0
	}
	return rt.config.Files.BackupQuota
}

func checkBackupUpload(in *createUploadInput, quota int64) error {
	switch {
	case in.ConvoID != "":
		return conversation.NewError(conversation.InvalidRequest, "backupId: cannot be combined with convoId")
	case quota == 0:
		return errBackupsDisabled
	default:
		return conversation.CheckBackupID(in.BackupID)
	}
}

// replacedBytes returns the size of the backups that an upload's backup will replace. It is at most the quota, so
// an account that never deletes them stores at most twice that.
func (rt *Router) replacedBytes(r *request, in *createUploadInput) (size int64, err error) {
	if len(in.Replaces) == 0 {
		return 0, nil
	}
	backups, err := rt.config.Store.ListBackups(r.ctx, conversation.Account(r.caller), "")
	for _, b := range backups {
		if b.ID != in.BackupID && slices.Contains(in.Replaces, b.ID) {
			size += b.Size
		}
	}
	return min(size, rt.backupQuota()), err
}

type putBackupInput struct {
	BackupID string     `json:"backupId" xrpc:"required"`
	DeviceID string     `json:"deviceId" xrpc:"required"`
	Revision int64      `json:"revision" xrpc:"required"`
	Manifest xrpc.Bytes `json:"manifest" xrpc:"required"`
	// UploadIDs are separated by spaces, because there can be more than [xrpc.MaxListLength].
	UploadIDs string `json:"uploadIds"`
}

func (in *putBackupInput) validate() error {
	count, wellFormed := 0, true
	for id := range strings.FieldsSeq(in.UploadIDs) { // a slice of one-letter ids would be eight times their size
		if count++; count > conversation.MaxBackupUploads {
			break
		}
		wellFormed = wellFormed && conversation.IsUploadID(id)
	}
	switch {
	case in.Revision < 1 || in.Revision >= 1<<53:
		return conversation.NewError(conversation.InvalidRequest, "revision: must be at least 1, and below 2^53")
	case len(in.Manifest) == 0:
		return conversation.NewError(conversation.InvalidRequest, "manifest: must not be empty")
	case len(in.Manifest) > conversation.MaxManifest:
		return conversation.NewError(conversation.MessageTooLarge, "manifest: more than %d bytes", conversation.MaxManifest)
	case count > conversation.MaxBackupUploads:
		return conversation.NewError(conversation.MessageTooLarge, "uploadIds: more than %d", conversation.MaxBackupUploads)
	case !wellFormed:
		return conversation.ErrUploadNotFound
	}
	if err := conversation.CheckBackupID(in.BackupID); err != nil {
		return err
	}
	return conversation.CheckDeviceID(in.DeviceID)
}

type backupOutput struct{}

// putBackup stores the next revision of a backup of the caller's account.
func (rt *Router) putBackup(r *request, in *putBackupInput) (out backupOutput, err error) {
	if err := in.validate(); err != nil {
		return out, err
	}
	if rt.backupQuota() == 0 {
		return out, errBackupsDisabled
	}
	b := persistence.Backup{
		ID: in.BackupID, Device: in.DeviceID, Revision: in.Revision, UpdatedAt: rt.now(), Manifest: in.Manifest,
		Uploads: slices.Compact(slices.Sorted(strings.FieldsSeq(in.UploadIDs))),
	}
	account := conversation.Account(r.caller)
	// Usually, this node has created all new uploads, and need not ask the database which ones are new.
	if pending := rt.backupUploads.take(account, b.Uploads); len(pending) > 0 {
		if err := rt.storeBackup(r, b, pending); conversation.CodeOf(err) != conversation.UploadNotFound {
			return out, err
		}
	}
	r.mayHaveWritten = false
	pending, err := rt.config.Store.PendingUploads(r.ctx, account, b.Uploads)
	if err != nil {
		return out, err
	}
	return out, rt.storeBackup(r, b, pending)
}

// storeBackup stores b, and confirms those of the pending uploads that have arrived. The next regular cleanup deletes
// the files that b replaces, together with those of other backups.
func (rt *Router) storeBackup(r *request, b persistence.Backup, pending []persistence.Upload) (err error) {
	r.mayHaveWritten = false
	if b.Arrived, err = rt.findArrived(r, pending); err != nil {
		return err
	}
	r.mayHaveWritten = true
	return rt.config.Store.PutBackup(r.ctx, conversation.Account(r.caller), b)
}

// backupUploads has the sizes of the latest uploads for backups that this node has created, until a manifest names them.
type backupUploads struct {
	sizes *lru.Cache[ownedUpload, int64]
}

type ownedUpload struct{ account, id string }

func newBackupUploads() backupUploads {
	const limit = 4096
	sizes, _ := lru.New[ownedUpload, int64](limit) // fails only for a limit below 1
	return backupUploads{sizes}
}

func (c backupUploads) add(account, id string, size int64) {
	c.sizes.Add(ownedUpload{account, id}, size)
}

// take returns and forgets the uploads that have one of the ids.
func (c backupUploads) take(account string, ids []string) (uploads []persistence.Upload) {
	for _, id := range ids {
		if size, ok := c.sizes.Peek(ownedUpload{account, id}); ok {
			c.sizes.Remove(ownedUpload{account, id})
			uploads = append(uploads, persistence.Upload{ID: id, Size: size})
		}
	}
	return uploads
}

type getBackupsInput struct {
	BackupID string `json:"backupId"`
}

type backupView struct {
	BackupID  string            `json:"backupId"`
	DeviceID  string            `json:"deviceId"`
	Revision  int64             `json:"revision"`
	UpdatedAt xrpc.Time         `json:"updatedAt"`
	ExpiresAt xrpc.Time         `json:"expiresAt"`
	Size      int64             `json:"size"`
	Manifest  *xrpc.BytesObject `json:"manifest,omitempty"`
	Uploads   []string          `json:"uploads,omitempty"`
}

type getBackupsOutput struct {
	Backups []backupView `json:"backups"`
	Quota   int64        `json:"quota"`
}

// getBackups lists the backups of the caller's account, or returns one with its manifest.
func (rt *Router) getBackups(r *request, in *getBackupsInput) (getBackupsOutput, error) {
	out := getBackupsOutput{Backups: []backupView{}, Quota: rt.backupQuota()}
	if err := conversation.CheckBackupID(in.BackupID); in.BackupID != "" && err != nil {
		return out, err
	}
	backups, err := rt.config.Store.ListBackups(r.ctx, conversation.Account(r.caller), in.BackupID)
	if err != nil {
		return out, err
	}
	var size int64
	for i := range backups {
		b := &backups[i]
		size += int64(len(b.Manifest))
		if rt.hasLostBytes(r, b.Uploads) {
			b.Uploads = nil
		}
		out.Backups = append(out.Backups, backupView{
			b.ID, b.Device, b.Revision, viewTime(b.UpdatedAt), viewTime(b.UpdatedAt.Add(conversation.BackupLife)), b.Size,
			viewOptionalBytes(b.Manifest), b.Uploads,
		})
	}
	return out, rt.inFlight.reserve(r, size*responseCopies)
}

// hasLostBytes looks for a random one of the uploads in the blob store, which a restore may have left behind.
func (rt *Router) hasLostBytes(r *request, uploads []string) bool {
	if len(uploads) == 0 || rt.config.Files.Store == nil {
		return false
	}
	_, err := rt.config.Files.Store.Stat(r.ctx, persistence.UploadKey(uploads[rand.N(len(uploads))]))
	return errors.Is(err, blob.ErrNotFound)
}

type deleteBackupInput struct {
	BackupID string `json:"backupId" xrpc:"required"`
}

// deleteBackup deletes a backup of the caller's account. It succeeds if there is none.
func (rt *Router) deleteBackup(r *request, in *deleteBackupInput) (backupOutput, error) {
	if err := conversation.CheckBackupID(in.BackupID); err != nil {
		return backupOutput{}, err
	}
	defer rt.filesDeleted()
	return backupOutput{}, rt.config.Store.DeleteBackup(r.ctx, conversation.Account(r.caller), in.BackupID)
}
