package router

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
)

// After an interruption, a client sends a file as several private uploads, and the node joins them. So parts have a
// quota and an expiry like any file, and can be smaller than those of S3's own multipart uploads.
const (
	minPartSize = 1 << 20
	maxParts    = 64
	maxJoins    = 8
)

var errStillJoining = conversation.NewError(conversation.Unavailable, "the parts are not joined yet; repeat the request")

// joins are the files whose parts a node is copying.
type joins struct {
	byKey   singleflight.Group
	running atomic.Int32
}

// partSize returns 0 for a file that is not worth dividing.
func partSize(size int64) int64 {
	if size <= minPartSize {
		return 0
	}
	return max(minPartSize, (size+maxParts-1)/maxParts)
}

// joinParts reports whether the object is stored, and then deletes the parts.
func (rt *Router) joinParts(r *request, object blob.Object, parts []string) (bool, error) {
	if _, err := rt.config.Files.Store.Stat(r.ctx, object.Key); err != nil {
		if joined, err := rt.copyParts(r, object, parts); !joined {
			return false, err
		}
	}
	defer rt.filesDeleted()
	for _, id := range parts {
		if err := rt.config.Store.DeleteUpload(r.ctx, "", conversation.Account(r.caller), id); err != nil {
			return false, err
		}
	}
	return true, nil
}

// copyParts can take longer than a request, so a repetition waits for the same copy.
func (rt *Router) copyParts(r *request, object blob.Object, parts []string) (bool, error) {
	var keys []string
	for _, id := range parts {
		if _, err := rt.config.Store.FindUpload(r.ctx, "", r.caller, id); err != nil {
			return false, err
		}
		keys = append(keys, persistence.UploadKey(id))
	}
	detached := context.WithoutCancel(r.ctx)
	done := rt.joins.byKey.DoChan(object.Key, func() (any, error) {
		defer rt.joins.running.Add(-1)
		if rt.joins.running.Add(1) > maxJoins {
			return false, errStillJoining
		}
		ctx, cancel := context.WithTimeout(detached, uploadTime)
		defer cancel()
		err := blob.Join(ctx, rt.config.Files.Store, object, keys)
		if err != nil {
			rt.log.Warn("parts of a file not joined", "error", err)
		}
		return err == nil, nil
	})
	select {
	case result := <-done:
		joined, _ := result.Val.(bool)
		return joined, result.Err
	case <-r.ctx.Done():
		return false, errStillJoining
	}
}
