package conversation

import (
	"crypto/rand"
	"encoding/hex"
	"strings"
	"time"
)

// Limits of uploads.
const (
	MaxAttachments = 32     // for one message
	MaxUploads     = 20_000 // for one account
	// UnattachedLife is how long an upload lasts unless a message has it.
	UnattachedLife = 24 * time.Hour

	uploadIDBytes = 16
)

// ErrUploadNotFound does not tell a missing upload from one that the caller may not use.
var ErrUploadNotFound = NewError(UploadNotFound, "the upload does not exist, is incomplete, or is not available to you in this conversation")

// NewUploadID returns a random id for an upload.
func NewUploadID() string {
	var id [uploadIDBytes]byte
	rand.Read(id[:]) // never fails
	return hex.EncodeToString(id[:])
}

// IsUploadID reports whether [NewUploadID] can have returned s.
func IsUploadID(s string) bool {
	return len(s) == 2*uploadIDBytes && strings.Trim(s, "0123456789abcdef") == ""
}
