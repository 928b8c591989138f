package persistence

import (
	"context"
	"time"
)

// LiveUploads lists the files that the blob store must have.
type LiveUploads interface {
	// ListUploads returns up to limit live uploads, ordered by id, whose id is at least from. An upload that an
	// unfinished erasure will delete is not live.
	ListUploads(ctx context.Context, from string, limit int) ([]ListedUpload, error)
}

// ListedUpload is a live upload. Unless it is confirmed, its bytes may not have arrived.
type ListedUpload struct {
	ID, Convo string
	Size      int64
	SHA256    []byte
	Confirmed bool
	CreatedAt time.Time
}
