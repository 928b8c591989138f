package blob

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

const (
	minPartSize = 8 << 20
	// maxParts leaves room below the 10,000 of S3, for a stream that is longer than expected.
	maxParts = 9000
)

type uploadedPart struct {
	PartNumber int
	ETag       string
}

// PutStream stores body, which has about the given size. Unlike Put, it needs no hash in advance, and is not limited
// to 5 GiB. The service verifies the MD5 of each part, and the object appears only when it is complete.
func (s *S3) PutStream(ctx context.Context, key string, body io.Reader, about int64) error {
	if err := checkKey(key); err != nil {
		return err
	}
	object, partSize := s.internal.JoinPath(key), max(minPartSize, about/maxParts)
	first, err := io.ReadAll(io.LimitReader(body, partSize))
	if err != nil {
		return err
	}
	if int64(len(first)) < partSize {
		_, err := s.call(ctx, requestWith(http.MethodPut, object, nil, first))
		return err
	}
	response, err := s.call(ctx, s3Request{method: http.MethodPost, url: object, query: url.Values{"uploads": {""}}})
	if err != nil {
		return err
	}
	var upload struct {
		ID string `xml:"UploadId"`
	}
	if xml.Unmarshal(response, &upload) != nil || upload.ID == "" {
		return errors.New("S3: the response does not begin a multipart upload")
	}
	if err := s.putParts(ctx, key, upload.ID, first, body); err != nil {
		// The service would keep the parts, and charge for them.
		abort, cancel := context.WithTimeout(context.WithoutCancel(ctx), s3Timeout)
		defer cancel()
		_, _ = s.call(abort, s3Request{method: http.MethodDelete, url: object, query: url.Values{"uploadId": {upload.ID}}})
		return err
	}
	return nil
}

// putParts sends part and then rest in parts of the same size, and completes the upload.
func (s *S3) putParts(ctx context.Context, key, id string, part []byte, rest io.Reader) error {
	object := s.internal.JoinPath(key)
	var list struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []uploadedPart
	}
	var size int64
	for number := 1; len(part) > 0; number++ {
		response, err := s.send(ctx, requestWith(http.MethodPut, object, url.Values{"uploadId": {id}, "partNumber": {strconv.Itoa(number)}}, part))
		if err != nil {
			return err
		}
		list.Part, size = append(list.Part, uploadedPart{number, response.etag}), size+int64(len(part))
		_, _ = readAndClose(response) // the ETag confirms the part
		if part, err = io.ReadAll(io.LimitReader(rest, int64(len(part)))); err != nil {
			return err
		}
	}
	request, err := xml.Marshal(list)
	if err != nil {
		return err
	}
	err = s.exchange(ctx, requestWith(http.MethodPost, object, url.Values{"uploadId": {id}}, request), s.readCompletion)
	if hasStatus(err, http.StatusNotFound) { // an attempt whose response was lost may have completed the upload
		if stored, failure := s.Stat(ctx, key); failure == nil && stored == size {
			return nil
		}
	}
	return err
}

// readCompletion returns the error of completing an upload, which comes with status 200.
func (s *S3) readCompletion(response *s3Response) error {
	body, err := readAndClose(response)
	if err != nil {
		return err
	}
	var result struct{ XMLName xml.Name }
	if err := xml.Unmarshal(body, &result); err != nil {
		return connectionError{fmt.Errorf("S3: the upload was not completed: %w", err)}
	}
	if result.XMLName.Local == "Error" {
		return s.parseFailure(http.MethodPost, http.StatusOK, nil, body)
	}
	return nil
}

func requestWith(method string, u *url.URL, query url.Values, body []byte) s3Request {
	sum := md5.Sum(body)
	return s3Request{
		method: method, url: u, query: query, header: http.Header{"Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}},
		object: Object{Size: int64(len(body)), SHA256: sha256.Sum256(body)}, body: bytes.NewReader(body),
	}
}
