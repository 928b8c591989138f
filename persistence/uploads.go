package persistence

import (
	"bytes"
	"context"
	"math"
	"strings"
	"time"

	"catbird/conversation"
)

// Uploads records the files in the blob store: who owns them, who may download them, and when they are deleted.
//
// An upload is live until it expires. If no message refers to it, it expires [conversation.UnattachedLife] after its
// creation. Otherwise it expires when the last message that refers to it expires or is deleted. From then on nobody can
// use it, and it does not count towards the quota. Its record stays until its bytes are deleted and no upload URL can
// store them again, so a crash leaves no file behind.
type Uploads interface {
	// CreateUpload records an upload and returns its id. If a live upload has the same account, conversation and key,
	// CreateUpload returns that upload's id, or IdempotencyConflict if the size or the hash differs. It returns
	// QuotaExceeded if the upload exceeds a limit.
	CreateUpload(ctx context.Context, u NewUpload) (id string, err error)
	// UploadBytes returns the size of the uploads of all accounts, which [NewUpload.Total] limits. An expired
	// upload counts until TakeExpiredUploads has returned it.
	UploadBytes(ctx context.Context) (int64, error)
	// PendingUploads returns the account's live uploads that have one of these ids and are not confirmed.
	PendingUploads(ctx context.Context, account string, ids []string) ([]Upload, error)
	// ConfirmUploads records that the bytes of uploads have arrived. Only then can a message refer to the uploads.
	ConfirmUploads(ctx context.Context, account string, ids []string) error
	// FindUpload returns a live upload that the caller may download, and otherwise UploadNotFound. An account may
	// download its own uploads. If a message refers to the upload, every member may download it, and so may a former
	// member who can read that message. Members also get files from before they joined, because other members can share
	// the messages that contain the files' keys. convo is "" for a private upload.
	FindUpload(ctx context.Context, convo, caller, id string) (Upload, error)
	// UploadsWithHash returns the newest live uploads of a conversation that have this hash, and that a message refers
	// to.
	UploadsWithHash(ctx context.Context, convo string, sha256 []byte, limit int) ([]Upload, error)
	// DeleteUpload ends an account's upload. It does nothing if the upload does not exist, or if a message or a backup
	// refers to it.
	DeleteUpload(ctx context.Context, convo, account, id string) error

	// TakeExpiredUploads returns uploads whose bytes the caller must delete. It returns each of them again
	// after retry, until ForgetUploads is called for it.
	TakeExpiredUploads(ctx context.Context, retry time.Duration, limit int) ([]ExpiredUpload, error)
	// ForgetUploads deletes the records of uploads that TakeExpiredUploads has returned.
	ForgetUploads(ctx context.Context, ids []string) error
	// UnknownUploads returns the ids that have no record.
	UnknownUploads(ctx context.Context, ids []string) ([]string, error)
}

// NewUpload is the input of [Uploads.CreateUpload].
type NewUpload struct {
	ID, Account string
	Convo       string // "" for a private upload
	Backup      string // the backup that a private upload is for, or ""
	Key         string // the idempotency key, or ""
	Size        int64
	SHA256      []byte
	// Life is how long the upload lasts if no message refers to it. Writable is how long its bytes may still arrive.
	Life, Writable time.Duration
	// Quota limits the total size of the account's uploads, and MaxCount their number. If Backup is set, the limits
	// apply to the uploads for backups. Otherwise they apply to all other uploads.
	Quota, MaxCount int64
	// Total limits the bytes of all accounts together, unless it is 0.
	Total int64
}

// Upload is a live upload.
type Upload struct {
	ID        string
	Size      int64
	Confirmed bool
}

// ExpiredUpload is an upload whose bytes must be deleted. If Final is false, a client can still upload the bytes again.
type ExpiredUpload struct {
	ID    string
	Final bool
	// Held is true if [FileStores.HoldUploads] has postponed the deletion.
	Held      bool
	CreatedAt time.Time
}

// HeldAccount replaces the account of an upload whose deletion is postponed, so that the upload names nobody and counts
// towards no limit. It is not a DID.
const HeldAccount = "held"

// UploadUsage is what an account's uploads use.
type UploadUsage struct {
	Bytes        int64 // the size of the live uploads
	DeletedBytes int64 // the size of the other uploads that still have a record
	Count        int64 // the number of uploads of both kinds
	Total        int64 // the bytes of all accounts
}

// minDeletedBytes is how much an account can upload and delete in a short time, however small its quota.
const minDeletedBytes = 1 << 30

// MaxUsage returns the highest usage with which u still fits.
func (u *NewUpload) MaxUsage() UploadUsage {
	most := UploadUsage{Bytes: u.Quota - u.Size, DeletedBytes: max(u.Quota, minDeletedBytes), Count: u.MaxCount - 1, Total: math.MaxInt64}
	if u.Total > 0 {
		most.Total = u.Total - u.Size
	}
	return most
}

// CheckLimits returns QuotaExceeded unless u fits. Deleted uploads have a limit of their own, because their upload URLs
// stay valid for some minutes. Without that limit, an account could store any amount of data for that long.
func (u *NewUpload) CheckLimits(used UploadUsage) error {
	switch most := u.MaxUsage(); {
	case used.Bytes > most.Bytes && u.Backup != "":
		return conversation.NewError(conversation.QuotaExceeded,
			"your backups use %d of %d bytes, and the next part has %d; delete a backup first", used.Bytes, u.Quota, u.Size)
	case used.Bytes > most.Bytes:
		return conversation.NewError(conversation.QuotaExceeded,
			"your files use %d of %d bytes, and this one has %d; delete messages with files first", used.Bytes, u.Quota, u.Size)
	case used.Count > most.Count:
		return conversation.NewError(conversation.QuotaExceeded, "an account can have at most %d files, including those deleted in the last hour", u.MaxCount)
	case used.DeletedBytes > most.DeletedBytes:
		return conversation.NewError(conversation.QuotaExceeded, "too many of your deleted files are still being removed; try again in an hour")
	case used.Total > most.Total:
		return conversation.NewStorageFullError("it has reached its limit for the files of all accounts")
	default:
		return nil
	}
}

// CheckRepeats returns IdempotencyConflict unless u has the size and the hash of an earlier upload.
func (u *NewUpload) CheckRepeats(size int64, sha256 []byte) error {
	if size != u.Size || !bytes.Equal(sha256, u.SHA256) {
		return conversation.NewError(conversation.IdempotencyConflict, "the idempotency key was used for another file")
	}
	return nil
}

// UploadPrefix starts the keys of all uploads in the blob store.
const UploadPrefix = "uploads/"

// UploadKey returns the key of an upload in the blob store.
func UploadKey(id string) string { return UploadPrefix + id }

// UploadOfKey is the inverse of [UploadKey]. ok is false for the key of anything else.
func UploadOfKey(key string) (id string, ok bool) {
	id, ok = strings.CutPrefix(key, UploadPrefix)
	return id, ok && conversation.IsUploadID(id)
}
