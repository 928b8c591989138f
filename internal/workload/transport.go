package workload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/valyala/fasthttp"

	catbird "catbird/clients/go"
)

// Transport sends requests with fasthttp, which takes about half the CPU time of net/http: the load
// generator often runs on the same machine as the nodes that it measures. Requests time out at the
// deadline of their context; canceling the context has no effect.
type Transport struct{ client *fasthttp.Client }

// NewTransport returns a Transport for Config.HTTP.
func NewTransport() *Transport {
	dialer := &net.Dialer{Timeout: 5 * time.Second, KeepAlive: 15 * time.Second}
	return &Transport{&fasthttp.Client{
		Dial:                     func(addr string) (net.Conn, error) { return dialer.Dial("tcp", addr) },
		MaxConnsPerHost:          1 << 20, // the engine limits how many requests are open
		MaxIdleConnDuration:      30 * time.Second,
		NoDefaultUserAgentHeader: true,
		// The client package retries requests.
		RetryIfErr: func(*fasthttp.Request, int, error) (resetTimeout, retry bool) { return false, false },
	}}
}

// RoundTrip implements [http.RoundTripper].
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	req, res := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	req.Header.SetMethod(r.Method)
	req.SetRequestURI(r.URL.String())
	for name, values := range r.Header {
		for _, value := range values {
			req.Header.Add(name, value)
		}
	}
	if r.Body != nil {
		defer r.Body.Close() // the body is read completely
		if _, err := io.Copy(req.BodyWriter(), r.Body); err != nil {
			return nil, fmt.Errorf("read the request's body: %w", err)
		}
	}
	if deadline, ok := r.Context().Deadline(); ok {
		req.SetTimeout(time.Until(deadline))
	}
	if err := t.client.Do(req, res); err != nil {
		fasthttp.ReleaseResponse(res)
		switch { // return the same errors as net/http
		case errors.Is(err, fasthttp.ErrConnectionClosed):
			err = io.EOF
		case errors.Is(err, fasthttp.ErrTimeout):
			err = context.DeadlineExceeded
		}
		return nil, err
	}
	out := &http.Response{
		StatusCode: res.StatusCode(), Header: http.Header{}, Request: r, ContentLength: int64(len(res.Body())),
		Body: &body{Reader: bytes.NewReader(res.Body()), res: res},
	}
	for _, name := range [...]string{"Retry-After", catbird.HeaderOwner} { // the client package reads no others
		if value := res.Header.Peek(name); len(value) > 0 {
			out.Header[name] = []string{string(value)}
		}
	}
	return out, nil
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *Transport) CloseIdleConnections() { t.client.CloseIdleConnections() }

// body is a response's body. Closing it returns the response to fasthttp's pool.
type body struct {
	*bytes.Reader
	res *fasthttp.Response
}

func (b *body) Close() error {
	if b.res != nil {
		fasthttp.ReleaseResponse(b.res)
		b.Reader, b.res = bytes.NewReader(nil), nil
	}
	return nil
}
