package status

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"time"

	"catbird/router"
	"catbird/router/admin"
	"catbird/server/backups"
)

const (
	maxResponse = 64 << 10
	// maxProbe keeps the daily check short if MAX_UPLOAD_BYTES is very large.
	maxProbe = 256 << 20
)

// client sends requests to one address of the public origin.
type client struct {
	origin    string
	transport http.RoundTripper
	timeout   time.Duration
}

func (c *Checker) newClient(origin, address string) client {
	return client{origin, &http.Transport{
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dial(ctx, address) },
		TLSClientConfig:   &tls.Config{RootCAs: c.Roots},
		DisableKeepAlives: true,
		// A proxy can then refuse a body before it is sent, and its response is not lost in a reset.
		ExpectContinueTimeout: time.Second,
	}, c.Timeout}
}

type response struct {
	status int
	header http.Header
	body   []byte
}

// do sends a request with a body of size bytes. It follows no redirect, like the clients of the API.
func (c client) do(ctx context.Context, method, path string, header http.Header, size int64) (r response, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, c.origin+path, nil)
	if err != nil {
		return r, err
	}
	maps.Copy(req.Header, header)
	if size > 0 {
		req.Body, req.ContentLength = io.NopCloser(io.LimitReader(rand.Reader, size)), size
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	defer context.AfterFunc(ctx, func() { _ = resp.Body.Close() })() // ctx does not end an upgraded connection
	r = response{status: resp.StatusCode, header: resp.Header}
	limit := int64(maxResponse)
	if r.status == http.StatusSwitchingProtocols {
		limit = 1 // the start of the first frame
	}
	r.body, err = io.ReadAll(io.LimitReader(resp.Body, limit))
	return r, err
}

// describe says how a request has failed.
func describe(r response, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("status %d", r.status)
}

func (c client) checkAPI(ctx context.Context, did string) Finding {
	r, err := c.do(ctx, http.MethodGet, "/xrpc/_service", nil, 0)
	var answer struct{ DID, Error string }
	switch _ = json.Unmarshal(r.body, &answer); { // the fields stay empty
	case did != "" && answer.DID == did, did == "" && answer.Error == "NotFound":
		return ok("API", "%s leads to this service.", c.origin)
	case answer.DID != "":
		return problem("API", "%s leads to another service, %.100s.", c.origin, answer.DID).advise("Correct the DNS record, or the target of your proxy.")
	default:
		return problem("API", "%s does not lead to Catbird (%s).", c.origin, describe(r, err)).
			advise("Check that the DNS record leads to this machine, and that your proxy forwards the whole domain to Catbird. See docs/proxy.md.")
	}
}

func (c client) checkApp(ctx context.Context) Finding {
	page, err := c.do(ctx, http.MethodGet, "/", nil, 0)
	if bytes.Contains(page.body, []byte("built without the chat app")) {
		return problem("app", "This catbird-server was built without the chat app.").advise("Install a release.")
	}
	if err == nil && page.status == http.StatusOK {
		// A proxy's own page has status 200 too.
		var app struct{ Service string }
		if page, err = c.do(ctx, http.MethodGet, "/config.json", nil, 0); json.Unmarshal(page.body, &app) == nil && app.Service != "" {
			return ok("app", "The chat app is served.")
		}
	}
	return problem("app", "%s does not serve the chat app (%s).", c.origin, describe(page, err)).
		advise("Make your proxy forward the whole domain to BEHIND_PROXY_PORT. See docs/proxy.md.")
}

func (c client) checkWebSocket(ctx context.Context) Finding {
	key := make([]byte, 16)
	_, _ = rand.Read(key) // never fails
	r, err := c.do(ctx, http.MethodGet, "/xrpc/"+router.Prefix+"subscribeEvents?"+router.ProbeQuery, http.Header{
		"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {base64.StdEncoding.EncodeToString(key)},
	}, 0)
	if err == nil && r.status == http.StatusSwitchingProtocols && len(r.body) > 0 {
		return ok("WebSocket", "Apps can come online.")
	}
	return problem("WebSocket", "A WebSocket cannot be opened (%s), so all apps stay offline.", describe(r, err)).
		advise("Make your proxy pass the headers Upgrade and Connection on. See docs/proxy.md.")
}

func (c client) checkUpload(ctx context.Context, u admin.Upload) Finding {
	size := min(u.Bytes, maxProbe)
	r, err := c.do(ctx, u.Method, u.Path+"?"+router.ProbeQuery, http.Header{"Expect": {"100-continue"}, "Content-Type": {"application/octet-stream"}}, size)
	switch text := backups.FormatSize(size); {
	case err == nil && r.status == http.StatusNoContent && r.header.Get(router.ProbeHeader) != "":
		return ok("upload", "An upload of %s arrives.", text)
	case errors.Is(err, context.DeadlineExceeded), r.status == http.StatusRequestTimeout:
		return note("upload", "An upload of %s took too long to check.", text).advise("Try to send a file of that size in the app.")
	default:
		return problem("upload", "An upload of %s fails (%s).", text, describe(r, err)).
			advise("Let your proxy accept request bodies of %d MiB; in nginx: client_max_body_size %[1]dm;", u.Bytes>>20+1)
	}
}
