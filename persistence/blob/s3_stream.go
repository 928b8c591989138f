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
	object, buffer := s.internal.JoinPath(key), make([]byte, max(minPartSize, about/maxParts))
	first, err := readPart(body, buffer)
	if err != nil {
		return err
	}
	if len(first) < len(buffer) {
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
	if err := s.putParts(ctx, object, upload.ID, first, body); err != nil {
		// The service would keep the parts, and charge for them.
		abort, cancel := context.WithTimeout(context.WithoutCancel(ctx), s3Timeout)
		defer cancel()
		_, _ = s.call(abort, s3Request{method: http.MethodDelete, url: object, query: url.Values{"uploadId": {upload.ID}}})
		return err
	}
	return nil
}

// putParts sends part and then rest in parts of the same size, and completes the upload.
func (s *S3) putParts(ctx context.Context, object *url.URL, id string, part []byte, rest io.Reader) error {
	var list struct {
		XMLName xml.Name `xml:"CompleteMultipartUpload"`
		Part    []uploadedPart
	}
	for number := 1; len(part) > 0; number++ {
		response, err := s.send(ctx, requestWith(http.MethodPut, object, url.Values{"uploadId": {id}, "partNumber": {strconv.Itoa(number)}}, part))
		if err != nil {
			return err
		}
		list.Part = append(list.Part, uploadedPart{number, response.etag})
		if _, err := readAndClose(response); err != nil {
			return err
		}
		// net/http may still read the previous buffer.
		if part, err = readPart(rest, make([]byte, len(part))); err != nil {
			return err
		}
	}
	request, err := xml.Marshal(list)
	if err != nil {
		return err
	}
	response, err := s.call(ctx, requestWith(http.MethodPost, object, url.Values{"uploadId": {id}}, request))
	if err != nil {
		return err
	}
	var result struct {
		XMLName xml.Name
		Code    string
	}
	if xml.Unmarshal(response, &result) != nil || result.XMLName.Local == "Error" { // it comes with status 200
		return fmt.Errorf("S3: the upload was not completed: code %.64q", result.Code)
	}
	return nil
}

// readPart fills buffer, and returns a shorter part only at the end of r.
func readPart(r io.Reader, buffer []byte) ([]byte, error) {
	part := bytes.NewBuffer(buffer[:0])
	_, err := io.Copy(struct{ io.Writer }{part}, io.LimitReader(r, int64(len(buffer)))) // ReadFrom would grow the buffer
	return part.Bytes(), err
}

func requestWith(method string, u *url.URL, query url.Values, body []byte) s3Request {
	sum := md5.Sum(body)
	return s3Request{
		method: method, url: u, query: query, header: http.Header{"Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}},
		object: Object{Size: int64(len(body)), SHA256: sha256.Sum256(body)}, body: bytes.NewReader(body),
	}
}
