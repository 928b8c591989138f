package router

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/router/xrpc"
)

// Files configures attachments.
type Files struct {
	// Store holds the bytes. If it is nil, uploads are refused.
	Store blob.Store
	// Ready returns an error while Store accepts no uploads. It may be nil.
	Ready func(context.Context) error
	// MaxBytes is the size of the largest file before encryption. Quota limits the total size of one account's files.
	MaxBytes, Quota int64
	// BackupQuota limits the size of one account's backups, in addition to Quota. If it is 0, backups are refused.
	BackupQuota int64
	// Total limits the files of all accounts together, unless it is 0.
	Total int64
	// CheckRoom returns the refusal of a file for which Store has no room. It may be nil.
	CheckRoom func(context.Context, persistence.NewUpload) error
	// Deleted is called when a request may have ended uploads, so that their files are deleted soon. It must not block,
	// and may be nil.
	Deleted func()
}

const (
	// encryptionOverhead is how much larger than Files.MaxBytes an upload may be.
	encryptionOverhead = 1 << 10
	// A PUT must start within uploadURLLife. The cleanup expects it to end at most uploadTime after that.
	uploadURLLife   = 10 * time.Minute
	uploadTime      = 20 * time.Minute
	downloadURLLife = 5 * time.Minute
	// maxSameUploads is how many uploads of one file getDownload tries.
	maxSameUploads = 5
)

var (
	errUploadsDisabled = conversation.NewError(conversation.UploadsDisabled, "this service has no store for files; its operator must set S3_BUCKET")
	errBadHash         = conversation.NewError(conversation.InvalidRequest, "sha256: must be 64 hexadecimal characters")
	errFileStore       = conversation.NewError(conversation.Unavailable, "the store for files is unavailable")
)

type createUploadInput struct {
	ConvoID        string   `json:"convoId"`
	BackupID       string   `json:"backupId"`
	Size           int64    `json:"size" xrpc:"required"`
	SHA256         string   `json:"sha256" xrpc:"required"`
	IdempotencyKey string   `json:"idempotencyKey"`
	Replaces       []string `json:"replaces"`
	Parts          []string `json:"parts"`
}

type headerView struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type createUploadOutput struct {
	ID        string       `json:"id"`
	URL       string       `json:"url"`
	Headers   []headerView `json:"headers"`
	ExpiresAt xrpc.Time    `json:"expiresAt"`
	PartSize  int64        `json:"partSize,omitempty"`
	Joined    bool         `json:"joined,omitempty"`
}

// createUpload reserves quota for a file, and returns where to send it.
func (rt *Router) createUpload(r *request, in *createUploadInput) (createUploadOutput, error) {
	upload, err := rt.newUpload(r, in)
	if err != nil {
		return createUploadOutput{}, err
	}
	if upload.Convo != "" {
		if _, err := rt.config.Store.Epoch(r.ctx, upload.Convo, r.caller); err != nil { // checks membership
			return createUploadOutput{}, err
		}
	}
	// This check also refuses a retry of createUpload. A client whose PUT failed for lack of space thus gets a final
	// error, and stops retrying.
	if check := rt.config.Files.CheckRoom; check != nil {
		if err := check(r.ctx, upload); err != nil {
			return createUploadOutput{}, err
		}
	}
	if ready := rt.config.Files.Ready; ready != nil { // before the upload uses quota
		if err := ready(r.ctx); err != nil {
			return createUploadOutput{}, rt.fileStoreError(r, err)
		}
	}
	id, err := rt.config.Store.CreateUpload(r.ctx, upload)
	if err != nil {
		return createUploadOutput{}, err
	}
	if upload.Backup != "" {
		rt.backupUploads.add(upload.Account, id, upload.Size)
	}
	expires := rt.now().Add(uploadURLLife)
	object := blob.Object{Key: persistence.UploadKey(id), Size: upload.Size, SHA256: [sha256.Size]byte(upload.SHA256)}
	put, err := rt.config.Files.Store.SignPut(r.ctx, object, uploadURLLife)
	if err != nil {
		return createUploadOutput{}, rt.fileStoreError(r, err)
	}
	out := createUploadOutput{ID: id, URL: put.URL, Headers: []headerView{}, ExpiresAt: viewTime(expires)}
	for _, name := range slices.Sorted(maps.Keys(put.Headers)) {
		out.Headers = append(out.Headers, headerView{name, put.Headers[name]})
	}
	if id != upload.ID {
		out.PartSize = partSize(upload.Size)
	}
	if len(in.Parts) > 0 {
		out.Joined, err = rt.joinParts(r, object, in.Parts)
	}
	return out, err
}

// newUpload validates the input of createUpload.
func (rt *Router) newUpload(r *request, in *createUploadInput) (u persistence.NewUpload, err error) {
	files := &rt.config.Files
	hash, err := hex.DecodeString(in.SHA256)
	switch {
	case err != nil || len(hash) != sha256.Size:
		return u, errBadHash
	case in.Size < 1:
		return u, conversation.NewError(conversation.InvalidRequest, "size: must be at least 1")
	case len(in.Parts) > maxParts || slices.ContainsFunc(in.Parts, func(id string) bool { return !conversation.IsUploadID(id) }):
		return u, conversation.NewError(conversation.InvalidRequest, "parts: must be the ids of at most %d uploads", maxParts)
	case files.Store == nil:
		return u, errUploadsDisabled
	case in.Size-encryptionOverhead > files.MaxBytes:
		return u, conversation.NewError(conversation.UploadTooLarge, "size: a file can have at most %d bytes (MAX_UPLOAD_BYTES)", files.MaxBytes)
	}
	convo, err := r.setOptionalConvo(in.ConvoID)
	if err != nil {
		return u, err
	}
	quota := files.Quota
	if in.BackupID != "" {
		quota = files.BackupQuota
		if err := checkBackupUpload(in, quota); err != nil {
			return u, err
		}
		replaced, err := rt.replacedBytes(r, in)
		if err != nil {
			return u, err
		}
		quota += replaced
	}
	return persistence.NewUpload{
		ID: conversation.NewUploadID(), Account: conversation.Account(r.caller), Convo: convo, Key: in.IdempotencyKey, Size: in.Size, SHA256: hash,
		Life: conversation.UnattachedLife, Writable: uploadURLLife + uploadTime, Quota: quota, MaxCount: conversation.MaxUploads,
		Total: files.Total, Backup: in.BackupID,
	}, checkKey(in.IdempotencyKey)
}

func (r *request) setOptionalConvo(convoID string) (string, error) {
	if convoID == "" {
		return "", nil
	}
	return r.setConvo(convoID)
}

type uploadInput struct {
	ConvoID string `json:"convoId"`
	ID      string `json:"id" xrpc:"required"`
}

type getDownloadInput struct {
	ConvoID string `json:"convoId"`
	ID      string `json:"id" xrpc:"required"`
	SHA256  string `json:"sha256"`
}

type getDownloadOutput struct {
	URL       string    `json:"url"`
	Size      int64     `json:"size"`
	ExpiresAt xrpc.Time `json:"expiresAt"`
}

// getDownload returns where to fetch a file.
func (rt *Router) getDownload(r *request, in *getDownloadInput) (out getDownloadOutput, err error) {
	convo, err := r.setOptionalConvo(in.ConvoID)
	switch {
	case err != nil:
		return out, err
	case !conversation.IsUploadID(in.ID):
		return out, conversation.ErrUploadNotFound
	}
	upload, err := rt.findUpload(r, convo, in)
	switch {
	case err != nil:
		return out, err
	case rt.config.Files.Store == nil:
		return out, errUploadsDisabled
	case !upload.Confirmed:
		if err := rt.checkArrived(r, upload); err != nil {
			return out, err
		}
	}
	out = getDownloadOutput{Size: upload.Size, ExpiresAt: viewTime(rt.now().Add(downloadURLLife))}
	if out.URL, err = rt.config.Files.Store.SignGet(r.ctx, persistence.UploadKey(upload.ID), downloadURLLife); err != nil {
		return out, rt.fileStoreError(r, err)
	}
	return out, nil
}

// findUpload returns the upload with the id, or else another one of the same file that the caller may download.
func (rt *Router) findUpload(r *request, convo string, in *getDownloadInput) (persistence.Upload, error) {
	hash, err := hex.DecodeString(in.SHA256)
	if in.SHA256 != "" && (err != nil || len(hash) != sha256.Size) {
		return persistence.Upload{}, errBadHash
	}
	upload, err := rt.config.Store.FindUpload(r.ctx, convo, r.caller, in.ID)
	if in.SHA256 == "" || conversation.CodeOf(err) != conversation.UploadNotFound {
		return upload, err
	}
	others, err := rt.config.Store.UploadsWithHash(r.ctx, convo, hash, maxSameUploads)
	if err != nil {
		return upload, err
	}
	for _, other := range others {
		if upload, err = rt.config.Store.FindUpload(r.ctx, convo, r.caller, other.ID); conversation.CodeOf(err) != conversation.UploadNotFound {
			return upload, err
		}
	}
	return upload, conversation.ErrUploadNotFound
}

// checkArrived returns UploadNotFound unless the blob store has the bytes of an upload.
func (rt *Router) checkArrived(r *request, u persistence.Upload) error {
	switch size, err := rt.config.Files.Store.Stat(r.ctx, persistence.UploadKey(u.ID)); {
	case errors.Is(err, blob.ErrNotFound), err == nil && size != u.Size:
		return conversation.ErrUploadNotFound
	case err != nil:
		return rt.fileStoreError(r, err)
	default:
		return nil
	}
}

// fileStoreError logs a failure of the blob store, and returns the error for the client.
func (rt *Router) fileStoreError(r *request, err error) error {
	if r.http.Context().Err() == nil {
		rt.log.WarnContext(r.ctx, "the store for files failed", "request_id", r.tracing.id, "error", err)
	}
	return fmt.Errorf("%w: %s", errFileStore, err.Error())
}

type deleteUploadOutput struct{}

// deleteUpload removes an upload of the caller's account that no message has.
func (rt *Router) deleteUpload(r *request, in *uploadInput) (deleteUploadOutput, error) {
	convo, err := r.setOptionalConvo(in.ConvoID)
	if err != nil || !conversation.IsUploadID(in.ID) {
		return deleteUploadOutput{}, err
	}
	defer rt.filesDeleted()
	return deleteUploadOutput{}, rt.config.Store.DeleteUpload(r.ctx, convo, conversation.Account(r.caller), in.ID)
}

func (rt *Router) filesDeleted() {
	if rt.config.Files.Deleted != nil {
		rt.config.Files.Deleted()
	}
}

// confirmAttachments records which uploads of a message have arrived in the blob store. It leaves the
// refusal of the others to the database, which can tell a new message from the retry of one whose files
// were deleted since.
func (rt *Router) confirmAttachments(r *request, send *conversation.Send) error {
	if len(send.Attachments) == 0 || rt.config.Files.Store == nil {
		return nil
	}
	if err := send.Validate(); err != nil {
		return err
	}
	return rt.confirmUploads(r, send.Attachments)
}

// confirmUploads records which of the caller's uploads have arrived in the blob store.
func (rt *Router) confirmUploads(r *request, ids []string) error {
	r.mayHaveWritten = false // a failure here cannot have stored what names them
	account := conversation.Account(r.caller)
	pending, err := rt.config.Store.PendingUploads(r.ctx, account, ids)
	if err != nil {
		return err
	}
	arrived, err := rt.findArrived(r, pending)
	if len(arrived) > 0 {
		err = rt.config.Store.ConfirmUploads(r.ctx, account, arrived)
	}
	r.mayHaveWritten = err == nil
	return err
}

// findArrived returns the ids of the uploads whose bytes are in the blob store.
func (rt *Router) findArrived(r *request, uploads []persistence.Upload) (arrived []string, err error) {
	for _, u := range uploads {
		if err := rt.checkArrived(r, u); err == nil {
			arrived = append(arrived, u.ID)
		} else if !errors.Is(err, conversation.ErrUploadNotFound) {
			return nil, err
		}
	}
	return arrived, nil
}
