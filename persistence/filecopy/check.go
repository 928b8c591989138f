package filecopy

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
)

var (
	errNoStore   = errors.New("a cluster needs S3_BUCKET to serve files")
	errWrongSize = errors.New("the file has another size")
)

// FindMissing returns the uploads since a time whose file is absent or has the wrong size. If files is nil, all
// are missing.
func FindMissing(ctx context.Context, db persistence.LiveUploads, files blob.Reader, since time.Time) (missing persistence.Finding, err error) {
	var mu sync.Mutex
	err = eachUpload(ctx, db, func(ctx context.Context, u persistence.ListedUpload) error {
		if !u.Confirmed || u.CreatedAt.Before(since) {
			return nil
		}
		cause, err := whyMissing(ctx, db, files, u)
		if cause != nil {
			mu.Lock()
			defer mu.Unlock()
			addExample(&missing, u, cause)
		}
		return err
	})
	return missing, err
}

// Sample looks for the files of up to n random uploads.
func Sample(ctx context.Context, db persistence.LiveUploads, files blob.Reader, n int) (checked, missing int, err error) {
	page, err := db.ListUploads(ctx, conversation.NewUploadID(), n)
	if err == nil && len(page) < n {
		page, err = db.ListUploads(ctx, "", n)
	}
	if err != nil {
		return 0, 0, err
	}
	for _, u := range page {
		if !u.Confirmed {
			continue
		}
		cause, err := whyMissing(ctx, db, files, u)
		if err != nil {
			return 0, 0, err
		}
		if checked++; cause != nil {
			missing++
		}
	}
	return checked, missing, nil
}

func whyMissing(ctx context.Context, db persistence.LiveUploads, files blob.Reader, u persistence.ListedUpload) (cause, err error) {
	if files == nil {
		return errNoStore, nil
	}
	switch size, err := files.Stat(ctx, persistence.UploadKey(u.ID)); {
	case errors.Is(err, blob.ErrNotFound):
		cause = errAbsent
	case err != nil:
		return nil, fmt.Errorf("look for upload %s: %w", u.ID, withCode(ctx, files, u, err))
	case size != u.Size:
		cause = errWrongSize
	default:
		return nil, nil
	}
	if live, err := isLive(ctx, db, u); !live {
		return nil, err
	}
	return cause, nil
}

// withCode asks a bucket that has refused Stat for its reason, which the response to HEAD cannot carry.
func withCode(ctx context.Context, files blob.Reader, u persistence.ListedUpload, refusal error) error {
	if _, ok := errors.AsType[*blob.ResponseError](refusal); !ok {
		return refusal
	}
	body, err := files.Open(ctx, persistence.UploadKey(u.ID))
	if err == nil {
		return errors.Join(refusal, body.Close())
	}
	if _, ok := errors.AsType[*blob.ResponseError](err); ok {
		return err
	}
	return refusal
}
