package blob

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

// PathPrefix starts the URLs of a [Dir].
const PathPrefix = "/blobs/"

// signingKey is never stored, so a copy of the directory cannot be used to sign URLs.
var signingKey = []byte(rand.Text() + rand.Text())

// SignPut implements [Store].
func (d *Dir) SignPut(_ context.Context, o Object, ttl time.Duration) (Request, error) {
	query := url.Values{"size": {strconv.FormatInt(o.Size, 10)}, "sha256": {hex.EncodeToString(o.SHA256[:])}}
	signed, err := d.sign(http.MethodPut, o.Key, query, ttl)
	return Request{URL: signed, Headers: map[string]string{"Content-Type": contentType}}, err
}

// SignGet implements [Store].
func (d *Dir) SignGet(_ context.Context, key string, ttl time.Duration) (string, error) {
	return d.sign(http.MethodGet, key, url.Values{}, ttl)
}

func (d *Dir) sign(method, key string, query url.Values, ttl time.Duration) (string, error) {
	if err := checkKey(key); err != nil {
		return "", err
	}
	query.Set("expires", strconv.FormatInt(time.Now().Add(ttl).Unix(), 10))
	query.Set("signature", d.signature(method, key, query))
	return PathPrefix + key + "?" + query.Encode(), nil
}

func (d *Dir) signature(method, key string, query url.Values) string {
	mac := hmac.New(sha256.New, signingKey)
	mac.Write(fmt.Appendf(nil, "%q", []string{d.path, method, key, query.Get("expires"), query.Get("size"), query.Get("sha256")}))
	return hex.EncodeToString(mac.Sum(nil))
}

// verify returns the object that the request's URL was signed for. A download has only a key.
func (d *Dir) verify(r *http.Request) (o Object, ok bool) {
	method, query := r.Method, r.URL.Query()
	if method == http.MethodHead {
		method = http.MethodGet
	}
	o.Key = strings.TrimPrefix(r.URL.Path, PathPrefix)
	expires, err := strconv.ParseInt(query.Get("expires"), 10, 64)
	if err != nil || time.Now().Unix() > expires || !hmac.Equal([]byte(query.Get("signature")), []byte(d.signature(method, o.Key, query))) {
		return o, false
	}
	o.Size, _ = strconv.ParseInt(query.Get("size"), 10, 64) // SignPut wrote both values
	_, _ = hex.Decode(o.SHA256[:], []byte(query.Get("sha256")))
	return o, true
}

// ServeHTTP serves the URLs of SignPut and SignGet with constant memory. A transfer replaces the server's timeouts
// with its own, and ends when the request's context is done.
func (d *Dir) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("Cache-Control", "private, no-store")
	o, ok := d.verify(r)
	switch {
	case !ok:
		Refuse(w, http.StatusForbidden, "the URL is invalid or has expired")
	case r.Method == http.MethodPut:
		d.servePut(w, r, o)
	default:
		d.serveGet(w, r, o.Key)
	}
}

// Refuse answers a transfer with an error, and closes the connection without waiting for the rest of the body.
func Refuse(w http.ResponseWriter, status int, message string) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(time.Second)) // the connection may be closed
	w.Header().Set("Connection", "close")
	http.Error(w, message, status)
}

func (d *Dir) servePut(w http.ResponseWriter, r *http.Request, o Object) {
	if r.ContentLength >= 0 && r.ContentLength != o.Size { // a proxy may send the body in chunks
		Refuse(w, http.StatusBadRequest, errWrongBytes.Error())
		return
	}
	body, stop := pace(r.Context(), w, r.Body, o.Size)
	defer stop()
	_, err := d.Stat(r.Context(), o.Key)
	if err == nil {
		// Browsers report a network error if the response arrives before they have sent the body.
		_, _ = io.CopyN(io.Discard, body, o.Size)
		err = errExists
	} else {
		err = d.writeIfRoom(o, body)
	}
	switch {
	case err == nil:
		w.WriteHeader(http.StatusOK)
	case errors.Is(err, errExists):
		Refuse(w, http.StatusPreconditionFailed, err.Error())
	case errors.Is(err, errSuperseded):
		Refuse(w, http.StatusConflict, err.Error())
	case errors.Is(err, errWrongBytes):
		Refuse(w, http.StatusBadRequest, err.Error())
	case errors.Is(err, errNoRoom):
		Refuse(w, http.StatusInsufficientStorage, err.Error())
	case body.failed:
		Refuse(w, http.StatusRequestTimeout, "the body did not arrive")
	default:
		d.fail(w, err)
	}
}

func (d *Dir) serveGet(w http.ResponseWriter, r *http.Request, key string) {
	f, err := os.Open(d.file(key))
	if errors.Is(err, fs.ErrNotExist) {
		Refuse(w, http.StatusNotFound, "the file does not exist") // Clients tell this from a proxy's 404 by its text.
		return
	}
	var info fs.FileInfo
	if err == nil {
		defer func() { _ = f.Close() }() // it was only read
		info, err = f.Stat()
	}
	if err != nil {
		d.fail(w, err)
		return
	}
	if strings.Contains(r.Header.Get("Range"), ",") { // several ranges would change the content type
		r.Header.Del("Range")
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Disposition", disposition)
	body, stop := pace(r.Context(), w, f, info.Size())
	defer stop()
	http.ServeContent(w, r, "", time.Time{}, struct {
		io.Reader
		io.Seeker
	}{body, f})
}

func (d *Dir) fail(w http.ResponseWriter, err error) {
	d.Logger.Error("attachment not transferred", "error", err)
	Refuse(w, http.StatusInternalServerError, "the server cannot access its files")
}
