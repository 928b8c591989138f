package site

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"go.uber.org/goleak"

	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

func says(text string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) })
}

// newSite returns a site with the real page and OAuth metadata of the app.
func newSite(t *testing.T, change func(*Config)) http.Handler {
	t.Helper()
	files := fstest.MapFS{"sw.js": {Data: []byte("// worker")}}
	for _, name := range []string{pageFile, configFile, metadataFile} {
		data, err := os.ReadFile("../../clients/web/public/" + name)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = &fstest.MapFile{Data: data}
	}
	cfg := Config{Origin: "https://chat.test", ServiceDID: "did:web:chat.test", App: files, Client: says("client port"), Handles: says("handles")}
	if change != nil {
		change(&cfg)
	}
	h, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func get(t *testing.T, h http.Handler, path string, headers ...string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	h.ServeHTTP(w, r)
	return w
}

func TestOnlyTheAppCanRun(t *testing.T) {
	h := newSite(t, nil)
	for path, want := range map[string]string{
		"/xrpc/x": "client port", "/blobs/x": "client port", "/.well-known/did.json": "client port", "/health/ready": "client port", resolvePath: "handles",
		"/metrics": "404", "/health": "404", "/admin/v1/node": "404", "/peer/v1/call": "404", "//metrics": "404", "/../sw.js": "404",
	} {
		w := get(t, h, path)
		if !strings.HasPrefix(w.Body.String(), want) || w.Header().Get("X-Content-Type-Options") != "nosniff" ||
			!strings.Contains(w.Header().Get("Content-Security-Policy"), "sandbox") {
			t.Errorf("%s: got %q with %v, want %q in a sandbox", path, w.Body, w.Header(), want)
		}
	}
	for _, destination := range []string{"document", "iframe", "script", "worker", "serviceworker", "style", "object", "empty"} {
		if w := get(t, h, "/blobs/x", "Sec-Fetch-Dest", destination); (w.Code == http.StatusOK) != (destination == "empty") {
			t.Errorf("a file as %s: got %d", destination, w.Code)
		}
	}
	for path, want := range map[string]string{"/?code=1": "text/html", "/sw.js": "text/javascript"} {
		header := get(t, h, path).Header()
		policy := header.Get("Content-Security-Policy")
		if !strings.HasPrefix(header.Get("Content-Type"), want) || !strings.Contains(policy, "script-src 'self';") ||
			!strings.HasSuffix(policy, "frame-ancestors 'none'") || strings.Contains(policy, "localhost") || header.Get("Cache-Control") != "no-cache" {
			t.Errorf("%s: got %v", path, header)
		}
	}
}

func TestFilesAreCompressedAndRevalidated(t *testing.T) {
	h := newSite(t, nil)
	w := get(t, h, "/sw.js", "Accept-Encoding", "gzip, br")
	r, err := gzip.NewReader(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	if text, err := io.ReadAll(r); string(text) != "// worker" || w.Header().Get("Content-Encoding") != "gzip" {
		t.Errorf("got %q, %v with %v", text, err, w.Header())
	}
	if again := get(t, h, "/sw.js", "Accept-Encoding", "gzip", "If-None-Match", w.Header().Get("ETag")); again.Code != http.StatusNotModified {
		t.Errorf("an unchanged file: got %d", again.Code)
	}
	moved := newSite(t, func(c *Config) { c.Origin = "https://moved.test" })
	if w := get(t, moved, "/config.json", "If-None-Match", get(t, h, "/config.json").Header().Get("ETag")); w.Code != http.StatusOK {
		t.Errorf("a changed file: got %d", w.Code)
	}
}

func TestAppIsConfigured(t *testing.T) {
	for _, c := range []struct {
		change           func(*Config)
		config, audience string
	}{
		{
			func(c *Config) { c.PLCURL = "http://mirror.test" },
			`{"handleResolver":"https://chat.test","service":"https://chat.test","serviceDid":"did:web:chat.test"}`, "did%3Aweb%3Achat.test%23catbird_mls",
		},
		{
			func(c *Config) {
				c.ServiceDID, c.PLCURL, c.HandleResolverURL = "did:plc:a#mls", "https://plc.test", "https://pds.test"
				c.SignUpURL, c.SignUpNeedsLink, c.MaxFileBytes = "https://new.test", true, 5000
			},
			`{"handleResolver":"https://pds.test","maxFileBytes":5000,"plcDirectory":"https://plc.test","service":"https://chat.test","serviceDid":"did:plc:a#mls","signUpNeedsLink":true,"signUpUrl":"https://new.test"}`, "did%3Aplc%3Aa%23mls",
		},
	} {
		h := newSite(t, c.change)
		if got := get(t, h, "/config.json").Body.String(); got != c.config {
			t.Errorf("got %s, want %s", got, c.config)
		}
		metadata := get(t, h, "/"+metadataFile).Body.String()
		if strings.Contains(metadata, "example") || !strings.Contains(metadata, `"https://chat.test/`+metadataFile) || !strings.Contains(metadata, "?aud="+c.audience+" ") {
			t.Errorf("got %s", metadata)
		}
	}
}

func TestProgramWithoutTheApp(t *testing.T) {
	h := newSite(t, func(c *Config) { c.App = nil })
	if w := get(t, h, "/"); w.Code != http.StatusNotFound || !strings.Contains(w.Body.String(), "without the chat app") {
		t.Errorf("got %d %q", w.Code, w.Body)
	}
	if got := get(t, h, "/xrpc/x").Body.String(); got != "client port" {
		t.Errorf("the API: got %q", got)
	}
}

func TestLinkWithEscapedFragment(t *testing.T) {
	const route = "/join/did%3Aplc%3Aa/00/Caf%C3%A9"
	if w := get(t, newSite(t, nil), "/%23"+route+"?utm_source=x"); w.Code != http.StatusFound || w.Header().Get("Location") != "/#"+route {
		t.Errorf("got %d to %q", w.Code, w.Header().Get("Location"))
	}
}
