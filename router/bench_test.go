package router

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// discardResponse is a ResponseWriter that discards the response.
type discardResponse struct{ h http.Header }

func (s discardResponse) Header() http.Header         { return s.h }
func (s discardResponse) Write(p []byte) (int, error) { return len(p), nil }
func (s discardResponse) WriteHeader(int)             {}

// benchmarkRequest serves r repeatedly, without a network.
func benchmarkRequest(b *testing.B, h http.Handler, r *http.Request, body string) {
	b.ReportAllocs()
	w := discardResponse{http.Header{}}
	for b.Loop() {
		r.Body = io.NopCloser(strings.NewReader(body))
		h.ServeHTTP(w, r)
	}
}

func BenchmarkGetEpoch(b *testing.B) {
	for name, log := range map[string]*slog.Logger{
		"quiet":  slog.New(slog.DiscardHandler),
		"logged": slog.New(slog.NewJSONHandler(io.Discard, nil)),
	} {
		b.Run(name, func(b *testing.B) {
			e := newBareEnv(b, func(c *Config) { c.Verifier, c.Logger = newVerifier(b, noAccessTokens{}), log })
			benchmarkRequest(b, e.rt, withServiceToken(alice, httptest.NewRequest("GET", epochPath, nil)), "")
		})
	}
}

func BenchmarkSendMessage(b *testing.B) {
	e := newBareEnv(b, func(c *Config) {
		c.Verifier, c.Logger = newVerifier(b, noAccessTokens{}), slog.New(slog.DiscardHandler)
	})
	body := sendBody(1368)
	r := withServiceToken(alice, httptest.NewRequest("POST", "/xrpc/"+Prefix+"sendMessage", strings.NewReader(body)))
	benchmarkRequest(b, e.rt, r, body)
}
