package workload

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	catbird "catbird/clients/go"
)

// storeFile uploads a private file, downloads it and deletes it. The bytes take the same way as a client's.
func (s *script) storeFile(ctx context.Context) error {
	id, err := s.alice.Upload(ctx, "", bytes.NewReader(s.message), int64(len(s.message)))
	refusal, refused := errors.AsType[*catbird.Error](err)
	switch {
	case errors.Is(err, errMissingToken), catbird.NameOf(err) == "UploadsDisabled":
		return fmt.Errorf("%w: %w", errOptional, err)
	case refused && refusal.Name == "" && refusal.Status == http.StatusNotFound:
		return fmt.Errorf("%w: the proxy does not forward /blobs: %w", errOptional, err)
	case err != nil:
		return err
	}
	var got bytes.Buffer
	err = s.alice.Download(ctx, "", id, &got)
	return cmp.Or(err, checkEqual("the download is the upload", bytes.Equal(got.Bytes(), s.message), true), s.alice.DeleteUpload(ctx, "", id))
}
