package workload

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestTransport(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch body, err := io.ReadAll(r.Body); {
		case err != nil:
			t.Error(err)
		case r.URL.Path == "/silent":
			<-r.Context().Done()
		case r.URL.Path == "/closed":
			panic(http.ErrAbortHandler)
		default:
			w.Header().Set("Retry-After", "7")
			w.Header().Set("Catbird-Owner", "b")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = w.Write([]byte(r.Method + " " + r.RequestURI + " " + r.Header.Get("Authorization") + " " + string(body)))
		}
	}))
	defer s.Close()
	transport := NewTransport()
	defer transport.CloseIdleConnections()
	send := func(url string) (*http.Response, error) {
		timeout := time.Minute
		if url == s.URL+"/silent" {
			timeout = 300 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("abc"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer x")
		return transport.RoundTrip(r)
	}

	res, err := send(s.URL + "/a?b=c%2Fd")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if want := "POST /a?b=c%2Fd Bearer x abc"; err != nil || string(body) != want || res.StatusCode != 503 || res.Header.Get("Retry-After") != "7" || res.Header.Get("Catbird-Owner") != "b" {
		t.Errorf("status %d, header %v, body %q, %v; want %q", res.StatusCode, res.Header, body, err, want)
	}
	if _, err := send(s.URL + "/silent"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("unresponsive server: got %v, want a timeout", err)
	}
	if _, err := send(s.URL + "/closed"); !errors.Is(err, io.EOF) {
		t.Errorf("closed connection: got %v, want io.EOF", err)
	}
	var dial *net.OpError
	if _, err := send("http://127.0.0.1:1/"); !errors.As(err, &dial) || dial.Op != "dial" {
		t.Errorf("no server: got %v, want a dial error", err)
	}
}
