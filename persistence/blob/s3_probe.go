package blob

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
)

// Features are the optional parts of an upload that a service supports.
type Features struct {
	// Conditional means that the service enforces If-None-Match, so that an upload never replaces an object.
	// Otherwise its URL can replace the object until that URL expires.
	Conditional bool
	// Checksum means that the service accepts X-Amz-Checksum-Sha256. It may still ignore it.
	Checksum bool
}

func (f Features) putHeaders(o Object) map[string]string {
	headers := map[string]string{"Content-Type": contentType, "Content-Disposition": disposition}
	if f.Conditional {
		headers["If-None-Match"] = "*"
	}
	if f.Checksum {
		headers["X-Amz-Checksum-Sha256"] = base64.StdEncoding.EncodeToString(o.SHA256[:])
	}
	return headers
}

// Features returns what [S3.Probe] has found. Until then, it returns the features of Amazon S3.
func (s *S3) Features() Features {
	if found := s.features.Load(); found != nil {
		return *found
	}
	return Features{Conditional: true, Checksum: true}
}

// Probe writes, reads and deletes a new object under [TempPrefix]. It also finds the features of the service,
// which SignPut uses from then on.
func (s *S3) Probe(ctx context.Context) error {
	data := []byte(rand.Text())
	o := describe(TempPrefix+"probe-"+rand.Text(), data)
	features, err := s.findFeatures(ctx, o, data)
	if err != nil {
		return err
	}
	s.features.Store(&features)
	stored, err := Read(ctx, s, o.Key)
	if err == nil && !bytes.Equal(stored, data) {
		err = errors.New("S3: GET: the service returns other bytes than it was given")
	}
	return errors.Join(err, s.Delete(ctx, o.Key))
}

// findFeatures stores o with the most features that the service accepts.
func (s *S3) findFeatures(ctx context.Context, o Object, data []byte) (f Features, err error) {
	for _, f = range []Features{{Conditional: true, Checksum: true}, {Checksum: true}, {Conditional: true}, {}} {
		if err = s.put(ctx, o, bytes.NewReader(data), f); !hasStatus(err, http.StatusNotImplemented, http.StatusBadRequest) {
			break
		}
	}
	if err == nil && f.Conditional {
		err = s.put(ctx, o, bytes.NewReader(data), f) // succeeds if the service ignores the condition
	}
	if f.Conditional = hasStatus(err, http.StatusPreconditionFailed); f.Conditional {
		return f, nil
	}
	return f, err
}

func hasStatus(err error, statuses ...int) bool {
	failure, ok := errors.AsType[*ResponseError](err)
	return ok && slices.Contains(statuses, failure.Status)
}
