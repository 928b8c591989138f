package site

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync"
	"time"
)

const (
	pageFile     = "index.html"
	configFile   = "config.json"
	metadataFile = "oauth-client-metadata.json"

	// The OAuth metadata of the build has these examples.
	exampleOrigin   = "https://chat.example.com"
	exampleAudience = "did:web:catbird.example.com#catbird_mls"
)

// contentTypes does not depend on the machine, unlike package mime.
var contentTypes = map[string]string{
	".css": "text/css; charset=utf-8", ".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".json": "application/json", ".png": "image/png", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8",
}

var pagePolicy = regexp.MustCompile(`http-equiv="Content-Security-Policy"\s+content="([^"]+)"`)

// app serves the files of the chat app from memory.
type app struct {
	files  map[string]*file // by path
	policy string
}

type file struct {
	contentType string
	hash        string
	content     []byte
	gzipped     func() []byte
}

func newApp(cfg Config) (*app, error) {
	contents, err := readAll(cfg.App)
	if err == nil {
		err = configure(contents, cfg)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the chat app: %w", err)
	}
	// The service worker gets its policy only from a header.
	policy := pagePolicy.FindSubmatch(contents[pageFile])
	if policy == nil {
		return nil, errors.New("the page of the chat app has no Content Security Policy")
	}
	a := &app{files: map[string]*file{}, policy: string(policy[1]) + "; frame-ancestors 'none'"}
	for name, content := range contents {
		a.files["/"+name] = &file{
			contentType: cmp.Or(contentTypes[path.Ext(name)], "application/octet-stream"),
			hash:        fmt.Sprintf("%.16x", sha256.Sum256(content)),
			content:     content,
			gzipped:     sync.OnceValue(func() []byte { return compress(content) }),
		}
	}
	a.files["/"] = a.files["/"+pageFile]
	return a, nil
}

func readAll(dir fs.FS) (map[string][]byte, error) {
	contents := map[string][]byte{}
	return contents, fs.WalkDir(dir, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			contents[name], err = fs.ReadFile(dir, name)
		}
		return err
	})
}

// configure makes the edits that the operator of a static host makes by hand.
func configure(contents map[string][]byte, cfg Config) (err error) {
	settings := map[string]any{"service": cfg.Origin, "serviceDid": cfg.ServiceDID, "handleResolver": cmp.Or(cfg.HandleResolverURL, cfg.Origin)}
	if strings.HasPrefix(cfg.PLCURL, "https:") || cfg.AllowLocalhost && cfg.PLCURL != "" {
		settings["plcDirectory"] = cfg.PLCURL
	}
	if cfg.SignUpURL != "" {
		settings["signUpUrl"] = cfg.SignUpURL
	}
	if cfg.SignUpNeedsLink {
		settings["signUpNeedsLink"] = true
	}
	if cfg.MaxFileBytes > 0 {
		settings["maxFileBytes"] = cfg.MaxFileBytes
	}
	if cfg.AllowLocalhost {
		settings["allowLocalhost"] = true
		contents[pageFile] = bytes.Replace(contents[pageFile], []byte("connect-src "), []byte("connect-src http://localhost:* "), 1)
	}
	audience := cfg.ServiceDID
	if !strings.Contains(audience, "#") {
		audience += "#catbird_mls"
	}
	examples := strings.NewReplacer(exampleOrigin, cfg.Origin, url.QueryEscape(exampleAudience), url.QueryEscape(audience))
	contents[metadataFile] = []byte(examples.Replace(string(contents[metadataFile])))
	contents[configFile], err = json.Marshal(settings)
	return err
}

func compress(content []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(content) // a buffer accepts everything
	_ = w.Close()
	return out.Bytes()
}

func (a *app) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f, h := a.files[r.URL.Path], w.Header()
	if route, ok := strings.CutPrefix(r.URL.EscapedPath(), "/%23"); ok { // some mail programs escape a link's #
		h.Set("Location", "/#"+route)
		w.WriteHeader(http.StatusFound)
		return
	}
	if f == nil {
		http.NotFound(w, r)
		return
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.Set("Allow", "GET, HEAD")
		http.Error(w, "use GET", http.StatusMethodNotAllowed)
		return
	}
	h.Set("Content-Type", f.contentType)
	h.Set("Content-Security-Policy", a.policy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // the names stay the same in every version
	h.Set("Vary", "Accept-Encoding")
	content, tag := f.content, f.hash
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") && f.contentType != contentTypes[".png"] {
		content, tag = f.gzipped(), tag+"-gzip"
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("ETag", `"`+tag+`"`)
	r.Header.Del("Range") // the files are small
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
