package workload_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"gopkg.in/yaml.v3"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/router/auth"
	"catbird/server/config"
	"catbird/test/harness"
)

// smoke runs a smoke test with new accounts.
func smoke(t *testing.T, urls ...string) workload.SmokeReport {
	t.Helper()
	return smokeAs(t, workload.RandomIdentities([]byte(harness.Secret), ""), urls...)
}

func smokeAs(t *testing.T, identities *workload.Identities, urls ...string) workload.SmokeReport {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.DefaultTimeout)
	defer cancel()
	r, err := workload.Smoke(ctx, workload.SmokeConfig{BaseURLs: urls, Identities: identities, StepTimeout: harness.DefaultTimeout})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// failed returns the steps with a result.
func failed(r workload.SmokeReport, result workload.StepResult) (names []string) {
	for _, s := range r.Steps {
		if s.Result == result {
			names = append(names, s.Name+": "+s.Error)
		}
	}
	return names
}

func TestSmoke(t *testing.T) {
	harness.Combinations(t, func(t *testing.T, node harness.Option) {
		n := harness.Start(t, node)
		for range 2 { // what one leaves behind does not disturb the next
			if r := smoke(t, n.URL); !r.Passed {
				t.Errorf("failed: %q", failed(r, workload.Failed))
			}
		}
	})
}

// A smoke test uses every endpoint that the API documents.
func TestSmokeUsesEveryEndpoint(t *testing.T) {
	raw, err := os.ReadFile("../../docs/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var described struct {
		Paths map[string]map[string]any `yaml:"paths"`
	}
	if err := yaml.Unmarshal(raw, &described); err != nil || len(described.Paths) < 10 {
		t.Fatalf("%d paths: %v", len(described.Paths), err)
	}
	called := &calls{}
	smoke(t, between(t, harness.Start(t, harness.SQLite(t)).URL, called.note, nil))
	for path, verbs := range described.Paths {
		for verb := range verbs {
			if want := strings.ToUpper(verb) + " " + path; !slices.Contains(called.all(), want) {
				t.Errorf("a run makes no request %s", want)
			}
		}
	}
}

// calls records requests.
type calls struct {
	mu   sync.Mutex
	seen []string
}

func (c *calls) note(r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = append(c.seen, r.Method+" "+r.URL.Path)
}

func (c *calls) all() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.seen)
}

// between starts a proxy in front of target that calls note with each request and change with each response.
func between(t *testing.T, target string, note func(*http.Request), change func(*http.Response) error) string {
	t.Helper()
	u, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	transport := catbird.NewTransport()
	t.Cleanup(transport.CloseIdleConnections)
	proxy := &httputil.ReverseProxy{
		Rewrite:        func(r *httputil.ProxyRequest) { r.SetURL(u) },
		ModifyResponse: change,
		Transport:      transport,
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if note != nil {
			note(r)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// wrongResponse replaces a response of the server.
type wrongResponse struct {
	path   string // what it is given for, or the end of it
	status int    // 0: as it was
	old    string // what is replaced in the body by new; "": all of it
	new    string
	caught string // the step that must fail
	// others are further steps that may fail, since they ask for the same.
	others []string
}

func TestSmokeDetectsWrongResponses(t *testing.T) {
	node := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	const late = "a message for an old epoch is rejected"
	for _, l := range []wrongResponse{
		{path: "/health/live", status: 500, caught: "every node is alive"},
		{path: "/health/ready", status: 503, caught: "every node is ready"},
		{path: "/health/ready", old: "true", new: "false", caught: "every node is ready"},
		{path: "/health", new: "<html>", caught: "every node is healthy"},
		{path: "/health", old: `"connected"`, new: `"disconnected"`, caught: "every node is healthy"},
		{path: "publishKeyPackage", status: 400, new: `{"error":"InvalidKeyPackage"}`, caught: "bob publishes a key package"},
		{path: "getKeyPackages", new: `{"keyPackages":[],"missing":[]}`, caught: "alice finds its key package"},
		{path: "createConvo", old: `"epoch":0`, new: `"epoch":1`, caught: "alice creates the conversation"},
		{path: "getEpoch", status: 200, new: `{"currentEpoch":0}`, caught: "bob may not read it yet", others: []string{"bob knows the epoch", "alice may not read it any more"}},
		{path: "getEpoch", old: `:2`, new: `:1`, caught: "bob knows the epoch"},
		{path: "addMembers", old: `"newEpoch":1`, new: `"newEpoch":2`, caught: "alice adds bob"},
		{path: "getConvos", old: `"id"`, new: `"di"`, caught: "bob finds the conversation"},
		{path: "getConvos", status: 200, caught: "the API requires a token"},
		{path: "getWelcome", old: `"welcome":"`, new: `"welcome":"AAAA`, caught: "bob gets the welcome"},
		{path: "confirmWelcome", old: "true", new: "false", caught: "bob confirms it"},
		{path: "sendMessage", old: `"seq":2`, new: `"seq":3`, caught: "alice sends a message"},
		{path: "sendMessage", status: 200, old: "EpochMismatch", new: "", caught: late},
		{path: "sendMessage", old: `"currentEpoch":2`, new: `"currentEpoch":9`, caught: late},
		{path: "getMessages", old: `{"$bytes":"`, new: `{"$bytes":"AAAA`, caught: "bob reads both"},
		{path: "getMessages", old: `"lastSeq":2`, new: `"lastSeq":1`, caught: "bob reads both"},
		{path: "getConvos", old: `"unreadCount":0`, new: `"unreadCount":1`, caught: "bob marks them as read"},
		{path: "commit", status: 409, new: `{"error":"EpochMismatch","currentEpoch":7}`, caught: "alice commits new keys"},
		{path: "getCommits", old: `"epoch":2`, new: `"epoch":1`, caught: "bob reads the commits"},
		{path: "leaveConvo", old: "true", new: "false", caught: "bob leaves"},
		{path: "leaveConvo", old: `"newEpoch":4`, new: `"newEpoch":3`, caught: "alice leaves too, which closes it"},
	} {
		t.Run(l.caught, func(t *testing.T) {
			r := smoke(t, between(t, node.URL, nil, l.apply))
			got := failed(r, workload.Failed)
			if r.Passed || len(got) == 0 || !strings.HasPrefix(got[0], l.caught+": ") {
				t.Fatalf("failed: %q; want %q to fail first", got, l.caught)
			}
			for _, f := range got[1:] {
				if !slices.ContainsFunc(l.others, func(o string) bool { return strings.HasPrefix(f, o+": ") }) {
					t.Errorf("%q failed too", f)
				}
			}
		})
	}
}

// apply changes a response.
func (l wrongResponse) apply(resp *http.Response) error {
	if !strings.HasSuffix(resp.Request.URL.Path, l.path) {
		return nil
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	switch {
	case l.old == "" && l.new != "":
		body = []byte(l.new)
	case l.old != "" && !bytes.Contains(body, []byte(l.old)):
		l.status = 0 // not the answer that is meant
	default:
		body = bytes.Replace(body, []byte(l.old), []byte(l.new), 1)
	}
	if l.status != 0 {
		resp.StatusCode = l.status
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	resp.ContentLength = int64(len(body))
	resp.Header.Del("Content-Length")
	return nil
}

// The members leave even after a failed step.
func TestBobLeavesAfterAFailure(t *testing.T) {
	node := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	l := wrongResponse{path: "sendMessage", status: 500, new: `{"error":"InternalServerError"}`}
	r := smoke(t, between(t, node.URL, nil, l.apply))
	if r.Passed || len(failed(r, workload.Skipped)) == 0 {
		t.Errorf("passed, or nothing was left out: %+v", r.Steps)
	}
	o, err := node.Admin(t).Conversation(t.Context(), r.Convo)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range o.Members {
		if strings.Contains(m.DID, "bob") && m.LeftAt == nil {
			t.Errorf("%s is still a member", m.DID)
		}
	}
	if len(o.Members) != 2 {
		t.Errorf("members: %+v", o.Members)
	}
}

// Without a server, every step that needs it fails.
func TestSmokeWithoutServer(t *testing.T) {
	r := smoke(t, "http://127.0.0.1:1")
	if r.Passed || len(failed(r, workload.Passed)) != 0 || len(failed(r, workload.Failed)) < 5 {
		t.Errorf("passed %q, failed %q", failed(r, workload.Passed), failed(r, workload.Failed))
	}
	for _, s := range r.Steps {
		if s.Result == workload.Failed && !strings.Contains(s.Error, "connection refused") {
			t.Errorf("%s: %s", s.Name, s.Error)
		}
	}
}

// Requests go to several nodes in turn.
func TestSmokeWithSeveralURLs(t *testing.T) {
	dir := harness.SQLite(t)
	first, second := &calls{}, &calls{}
	n := harness.Start(t, dir)
	r := smoke(t, between(t, n.URL, first.note, nil), between(t, n.URL, second.note, nil)+"/")
	if !r.Passed {
		t.Errorf("failed: %q", failed(r, workload.Failed))
	}
	for i, c := range []*calls{first, second} {
		if n := len(c.all()); n < 10 {
			t.Errorf("URL %d was asked %d times", i+1, n)
		}
	}
}

func TestSmokeWithTokens(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Auth.EnforceLXM = true })
	source := catbird.HS256([]byte(harness.Secret), "")
	wallet := func(each int, dids ...string) string {
		lines := []string{"# tokens", ""}
		for _, did := range dids {
			for _, m := range []string{
				"publishKeyPackage", "getKeyPackages", "createConvo", "getEpoch", "addMembers", "getConvos", "getWelcome",
				"confirmWelcome", "subscribeEvents", "sendEphemeral", "sendMessage", "getMessages", "updateRead", "commit", "getCommits",
				"publishKeyPackages", "listKeyPackages", "getDevices", "removeDevice", "getMembers", "getGroupInfo", "getWelcomes", "acceptConvo", "replaceConvo",
				"leaveConvo",
			} {
				for range each {
					token, err := source(did, catbird.Prefix+m)
					if err != nil {
						t.Fatal(err)
					}
					lines = append(lines, token)
				}
			}
		}
		return strings.Join(lines, "\n")
	}
	t.Run("enough", func(t *testing.T) {
		accounts, err := workload.ReadTokens(strings.NewReader(wallet(3, "did:web:ann.test", "did:web:ben.test")))
		if err != nil {
			t.Fatal(err)
		}
		if r := smokeAs(t, accounts, n.URL); !r.Passed {
			t.Errorf("failed: %q", failed(r, workload.Failed))
		}
	})
	t.Run("too few", func(t *testing.T) {
		accounts, err := workload.ReadTokens(strings.NewReader(wallet(1, "did:web:ann.test", "did:web:ben.test")))
		if err != nil {
			t.Fatal(err)
		}
		if got := failed(smokeAs(t, accounts, n.URL), workload.Failed); len(got) == 0 || !strings.Contains(strings.Join(got, "\n"), "ReplayDetected") {
			t.Errorf("failed: %q; want the server to say that a token was used", got)
		}
	})
	for name, text := range map[string]string{
		"no token":      "secret",
		"no claims":     "secret.!!.x",
		"nobody's":      "secret.e30.x",
		"nothing there": "# nothing",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := workload.ReadTokens(strings.NewReader(text))
			if err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("error %v", err)
			}
		})
	}
}

// Without tokens only the health checks and the API's demand for a token are tested.
func TestSmokeWithoutAccounts(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	seen := &calls{}
	r := smokeAs(t, nil, between(t, n.URL, seen.note, nil))
	if !r.Passed || len(r.Steps) != 4 || r.Convo != "" {
		t.Errorf("%+v", r)
	}
	for _, c := range seen.all() {
		if strings.HasPrefix(c, "POST") {
			t.Errorf("it calls %s", c)
		}
	}
	l := wrongResponse{path: "/health/ready", status: 503}
	if r := smokeAs(t, nil, between(t, n.URL, nil, l.apply)); r.Passed {
		t.Error("a node that is not ready passes")
	}
}

// A proxy may forward only the API. The error then explains --without-health.
func TestSmokeBehindAProxy(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	seen := &calls{}
	front := between(t, n.URL, seen.note, func(resp *http.Response) error {
		if !strings.HasPrefix(resp.Request.URL.Path, "/xrpc/") {
			resp.StatusCode = http.StatusNotFound
		}
		return nil
	})
	if got := failed(smoke(t, front), workload.Failed); len(got) != 3 || !strings.Contains(got[0], "--without-health") {
		t.Errorf("failed: %q; want the three of health, and what to do", got)
	}
	before := len(seen.all())
	r, err := workload.Smoke(t.Context(), workload.SmokeConfig{
		BaseURLs: []string{front}, Identities: workload.RandomIdentities([]byte(harness.Secret), ""), WithoutHealth: true, StepTimeout: harness.DefaultTimeout,
	})
	if err != nil || !r.Passed || len(r.Steps) < 15 {
		t.Errorf("%v, failed: %q", err, failed(r, workload.Failed))
	}
	for _, c := range seen.all()[before:] {
		if strings.Contains(c, "/health") {
			t.Errorf("it asks %s", c)
		}
	}
}

func TestSmokeWithKeys(t *testing.T) {
	first, err := atcrypto.GeneratePrivateKeyP256()
	if err != nil {
		t.Fatal(err)
	}
	second, err := atcrypto.GeneratePrivateKeyK256()
	if err != nil {
		t.Fatal(err)
	}
	ann, ben := "did:web:ann.test "+first.Multibase(), "did:web:ben.test   "+second.Multibase()
	accounts, err := workload.ReadKeys(strings.NewReader("# accounts\n\n"+ann+"\n"+ben+"\n"), "did:web:chat.test")
	if err != nil {
		t.Fatal(err)
	}
	annKey, _ := first.PublicKey()
	benKey, _ := second.PublicKey()
	verifier, err := auth.New(auth.Config{
		Resolver:   documents{"did:web:ann.test": annKey, "did:web:ben.test": benKey},
		ServiceDID: "did:web:chat.test", EnforceLXM: true, EnforceJTI: true, AccessTokens: struct{ auth.AccessTokenStore }{},
	})
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		did, err := verifier.Verify(r.Context(), token, strings.TrimPrefix(r.URL.Path, "/xrpc/"), nil)
		if token != "" && err != nil {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		seen[did] = true
		http.Error(w, "{}", http.StatusBadRequest)
	}))
	defer front.Close()
	smokeAs(t, accounts, front.URL) // one after another
	if !seen["did:web:ann.test"] || !seen["did:web:ben.test"] {
		t.Errorf("requests of %v", seen)
	}
	for name, text := range map[string]string{
		"twice":  ann + "\n" + ann,
		"no key": "did:web:ann.test hunter2", "nobody's": "hunter2 " + first.Multibase(), "a key alone": first.Multibase(), "nothing there": "# nothing",
	} {
		_, err := workload.ReadKeys(strings.NewReader(text), "")
		if err == nil || strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), first.Multibase()) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

// documents are the public keys of DID documents.
type documents map[string]atcrypto.PublicKey

func (d documents) Key(_ context.Context, did string) (atcrypto.PublicKey, error) { return d[did], nil }
func (d documents) Refresh(_ context.Context, did string) (atcrypto.PublicKey, error) {
	return d[did], nil
}

func TestSmokeNeedsTwoAccounts(t *testing.T) {
	one := &workload.Identities{DIDs: []string{"did:web:ann.test"}, Token: catbird.HS256([]byte(harness.Secret), "")}
	if _, err := workload.Smoke(t.Context(), workload.SmokeConfig{BaseURLs: []string{"http://127.0.0.1:1"}, Identities: one}); err == nil {
		t.Error("a smoke test of one account runs")
	}
}
