package workload_test

import (
	"bytes"
	"context"
	"fmt"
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
	"go.yaml.in/yaml/v4"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/router/auth"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/tier"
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

// stepsWithResult returns the name and error of each step with the given result.
func stepsWithResult(r workload.SmokeReport, result workload.StepResult) (names []string) {
	for _, s := range r.Steps {
		if s.Result == result {
			names = append(names, s.Name+": "+s.Error)
		}
	}
	return names
}

func TestSmoke(t *testing.T) {
	harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
		n := harness.Start(t, node)
		for range 2 { // data from the first run must not affect the second
			if r := smoke(t, n.URL); !r.Passed {
				t.Errorf("failed: %q", stepsWithResult(r, workload.Failed))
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
	var spec struct {
		Paths map[string]map[string]any `yaml:"paths"`
	}
	if err := yaml.Unmarshal(raw, &spec); err != nil || len(spec.Paths) < 10 {
		t.Fatalf("%d paths: %v", len(spec.Paths), err)
	}
	called := &requestLog{}
	smoke(t, startProxy(t, harness.Start(t, harness.SQLite(t)).URL, called.record, nil))
	for path, verbs := range spec.Paths {
		for verb := range verbs {
			if want := strings.ToUpper(verb) + " " + path; !slices.Contains(called.all(), want) {
				t.Errorf("the smoke test never requests %s", want)
			}
		}
	}
}

// requestLog records requests.
type requestLog struct {
	mu   sync.Mutex
	seen []string
}

func (c *requestLog) record(r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = append(c.seen, r.Method+" "+r.URL.Path)
}

func (c *requestLog) all() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.seen)
}

// startProxy starts a proxy in front of target that calls record with each request and change with
// each response.
func startProxy(t *testing.T, target string, record func(*http.Request), change func(*http.Response) error) string {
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
		if record != nil {
			record(r)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// wrongResponse replaces a response of the server.
type wrongResponse struct {
	path        string // suffix of the request path
	status      int    // 0 keeps the status
	old         string // text in the body that new replaces; "" replaces the whole body
	new         string
	failingStep string // the step that must fail
	// others are further steps that may fail because they use the same endpoint.
	others []string
}

func TestSmokeDetectsWrongResponses(t *testing.T) {
	tier.Long(t, "runs the smoke test once for each wrong response")
	node := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	const late = "a message for an old epoch is rejected"
	for _, l := range []wrongResponse{
		{path: "/health/live", status: 500, failingStep: "every node is alive"},
		{path: "/health/ready", status: 503, failingStep: "every node is ready"},
		{path: "/health/ready", old: "true", new: "false", failingStep: "every node is ready"},
		{path: "/health", new: "<html>", failingStep: "every node is healthy"},
		{path: "/health", old: `"connected"`, new: `"disconnected"`, failingStep: "every node is healthy"},
		{path: "publishKeyPackage", status: 400, new: `{"error":"InvalidKeyPackage"}`, failingStep: "bob publishes a key package"},
		{path: "getKeyPackages", new: `{"keyPackages":[],"missing":[]}`, failingStep: "alice finds its key package"},
		{path: "getKeyPackages", old: `"deviceId":""`, new: `"deviceId":"other"`, failingStep: "alice finds its key package"},
		{path: "createConvo", old: `"epoch":0`, new: `"epoch":1`, failingStep: "alice creates the conversation"},
		{path: "getEpoch", status: 200, new: `{"currentEpoch":0}`, failingStep: "bob may not read it yet", others: []string{"bob knows the epoch", "alice may not read it any more"}},
		{path: "getEpoch", old: `:2`, new: `:1`, failingStep: "bob knows the epoch"},
		{path: "addMembers", old: `"newEpoch":1`, new: `"newEpoch":2`, failingStep: "alice adds bob"},
		{path: "getConvos", old: `"id"`, new: `"di"`, failingStep: "bob finds the conversation"},
		{path: "getConvos", status: 200, failingStep: "the API requires a token"},
		{path: "getWelcome", old: `"welcome":"`, new: `"welcome":"AAAA`, failingStep: "bob gets the welcome"},
		{path: "confirmWelcome", old: "true", new: "false", failingStep: "bob confirms it"},
		{path: "sendMessage", old: `"seq":2`, new: `"seq":3`, failingStep: "alice sends a message"},
		{path: "sendMessage", status: 200, old: "EpochMismatch", new: "", failingStep: late},
		{path: "sendMessage", old: `"currentEpoch":2`, new: `"currentEpoch":9`, failingStep: late},
		{path: "getMessages", old: `{"$bytes":"`, new: `{"$bytes":"AAAA`, failingStep: "bob reads both"},
		{path: "getMessages", old: `"lastSeq":2`, new: `"lastSeq":1`, failingStep: "bob reads both"},
		{path: "getConvos", old: `"unreadCount":0`, new: `"unreadCount":1`, failingStep: "bob marks them as read"},
		{path: "commit", status: 409, new: `{"error":"EpochMismatch","currentEpoch":7}`, failingStep: "alice commits new keys"},
		{path: "getCommits", old: `"epoch":2`, new: `"epoch":1`, failingStep: "bob reads the commits"},
		{path: "leaveConvo", old: "true", new: "false", failingStep: "bob leaves"},
		{path: "leaveConvo", old: `"newEpoch":4`, new: `"newEpoch":3`, failingStep: "alice leaves too, which closes it"},
	} {
		t.Run(l.failingStep, func(t *testing.T) {
			r := smoke(t, startProxy(t, node.URL, nil, l.apply))
			got := stepsWithResult(r, workload.Failed)
			if r.Passed || len(got) == 0 || !strings.HasPrefix(got[0], l.failingStep+": ") {
				t.Fatalf("failed: %q; want %q to fail first", got, l.failingStep)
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
		l.status = 0 // a different response from the same endpoint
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
	r := smoke(t, startProxy(t, node.URL, nil, l.apply))
	if r.Passed || len(stepsWithResult(r, workload.Skipped)) == 0 {
		t.Errorf("got steps %+v, want a failure and skipped steps", r.Steps)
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
		t.Errorf("got members %+v, want 2", o.Members)
	}
}

// Without a server, every step that needs it fails.
func TestSmokeWithoutServer(t *testing.T) {
	r := smoke(t, "http://127.0.0.1:1")
	if r.Passed || len(stepsWithResult(r, workload.Passed)) != 0 || len(stepsWithResult(r, workload.Failed)) < 5 {
		t.Errorf("passed %q, failed %q", stepsWithResult(r, workload.Passed), stepsWithResult(r, workload.Failed))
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
	first, second := &requestLog{}, &requestLog{}
	n := harness.Start(t, dir)
	r := smoke(t, startProxy(t, n.URL, first.record, nil), startProxy(t, n.URL, second.record, nil)+"/")
	if !r.Passed {
		t.Errorf("failed: %q", stepsWithResult(r, workload.Failed))
	}
	for i, c := range []*requestLog{first, second} {
		if n := len(c.all()); n < 10 {
			t.Errorf("URL %d received %d requests, want at least 10", i+1, n)
		}
	}
}

func TestSmokeWithTokens(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Auth.EnforceLXM = true })
	source := catbird.HS256([]byte(harness.Secret), "")
	tokenFile := func(each int, dids ...string) string {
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
		accounts, err := workload.ReadTokens(tokenFile(3, "did:web:ann.test", "did:web:ben.test"))
		if err != nil {
			t.Fatal(err)
		}
		r := smokeAs(t, accounts, n.URL)
		if !r.Passed {
			t.Errorf("failed: %q", stepsWithResult(r, workload.Failed))
		}
		if got := stepsWithResult(r, workload.Skipped); !strings.Contains(strings.Join(got, " "), "blockAccount") ||
			slices.ContainsFunc(got, func(step string) bool { return !strings.Contains(step, "there is no token") }) {
			t.Errorf("skipped: %q; want the steps for which the file has no token", got)
		}
	})
	t.Run("too few", func(t *testing.T) {
		accounts, err := workload.ReadTokens(tokenFile(1, "did:web:ann.test", "did:web:ben.test"))
		if err != nil {
			t.Fatal(err)
		}
		if got := stepsWithResult(smokeAs(t, accounts, n.URL), workload.Failed); len(got) == 0 || !strings.Contains(strings.Join(got, "\n"), "ReplayDetected") {
			t.Errorf("failed: %q; want ReplayDetected", got)
		}
	})
	for name, text := range map[string]string{
		"no token":       "secret",
		"no claims":      "secret.!!.x",
		"no issuer":      "secret.e30.x",
		"only a comment": "# nothing",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := workload.ReadTokens(text)
			if err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("got error %v, want one that does not contain the token", err)
			}
		})
	}
}

// Without accounts, the smoke test checks only health and that the API requires a token.
func TestSmokeWithoutAccounts(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	seen := &requestLog{}
	r := smokeAs(t, nil, startProxy(t, n.URL, seen.record, nil))
	if !r.Passed || len(r.Steps) != 4 || r.Convo != "" {
		t.Errorf("got %+v, want 4 passed steps and no conversation", r)
	}
	for _, c := range seen.all() {
		if strings.HasPrefix(c, "POST") {
			t.Errorf("got request %s, want no POST", c)
		}
	}
	l := wrongResponse{path: "/health/ready", status: 503}
	if r := smokeAs(t, nil, startProxy(t, n.URL, nil, l.apply)); r.Passed {
		t.Error("a node that is not ready passes")
	}
}

// A proxy may forward only the API. The error then explains --without-health.
func TestSmokeBehindAProxy(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	seen := &requestLog{}
	proxy := startProxy(t, n.URL, seen.record, func(resp *http.Response) error {
		if !strings.HasPrefix(resp.Request.URL.Path, "/xrpc/") {
			resp.StatusCode = http.StatusNotFound
		}
		return nil
	})
	if got := stepsWithResult(smoke(t, proxy), workload.Failed); len(got) != 3 || !strings.Contains(got[0], "--without-health") {
		t.Errorf("failed: %q; want the three health checks, with a hint at --without-health", got)
	}
	before := len(seen.all())
	r, err := workload.Smoke(t.Context(), workload.SmokeConfig{
		BaseURLs: []string{proxy}, Identities: workload.RandomIdentities([]byte(harness.Secret), ""), WithoutHealth: true, StepTimeout: harness.DefaultTimeout,
	})
	if err != nil || !r.Passed || len(r.Steps) < 15 {
		t.Errorf("%v, failed: %q", err, stepsWithResult(r, workload.Failed))
	}
	for _, c := range seen.all()[before:] {
		if strings.Contains(c, "/health") {
			t.Errorf("got request %s, want no health check", c)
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
	accounts, err := workload.ReadKeys("# accounts\n\n"+ann+"\n"+ben+"\n", "did:web:chat.test")
	if err != nil {
		t.Fatal(err)
	}
	for _, format := range []string{"%s\t%s", "%s\u00a0%s # Ann", `"%s","%s"`, "\u200b%s;%s;"} {
		if typed, err := workload.ReadKeys(fmt.Sprintf(format, "did:web:ann.test", first.Multibase()), ""); err != nil || typed.DIDs[0] != "did:web:ann.test" {
			t.Errorf("%q: got %v, %v", format, typed, err)
		}
	}
	annKey, _ := first.PublicKey()
	benKey, _ := second.PublicKey()
	verifier, err := auth.New(auth.Config{
		Resolver:   staticResolver{"did:web:ann.test": annKey, "did:web:ben.test": benKey},
		ServiceDID: "did:web:chat.test", EnforceLXM: true, EnforceJTI: true, AccessTokens: noRevocations{},
	})
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		caller, err := verifier.Verify(r.Context(), token, strings.TrimPrefix(r.URL.Path, "/xrpc/"), nil)
		did := caller.DID
		if token != "" && err != nil {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		seen[did] = true
		http.Error(w, "{}", http.StatusBadRequest)
	}))
	defer proxy.Close()
	smokeAs(t, accounts, proxy.URL) // requests are sequential, so seen needs no lock
	if !seen["did:web:ann.test"] || !seen["did:web:ben.test"] {
		t.Errorf("got requests from %v, want both accounts", seen)
	}
	for name, text := range map[string]string{
		"twice": ann + "\n" + ann, "two on a line": ann + " " + ben,
		"no key": "did:web:ann.test hunter2", "no DID": "hunter2 " + first.Multibase(), "a key alone": first.Multibase(), "only a comment": "# nothing",
	} {
		_, err := workload.ReadKeys(text, "")
		if err == nil || strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), first.Multibase()) {
			t.Errorf("%s: got error %v, want one that does not contain the key", name, err)
		}
	}
}

// staticResolver maps DIDs to their public keys.
type staticResolver map[string]atcrypto.PublicKey

func (d staticResolver) Key(_ context.Context, did string) (atcrypto.PublicKey, error) {
	return d[did], nil
}

func (d staticResolver) Refresh(_ context.Context, did string) (atcrypto.PublicKey, error) {
	return d[did], nil
}

func TestSmokeNeedsTwoAccounts(t *testing.T) {
	one := &workload.Identities{DIDs: []string{"did:web:ann.test"}, Token: catbird.HS256([]byte(harness.Secret), "")}
	if _, err := workload.Smoke(t.Context(), workload.SmokeConfig{BaseURLs: []string{"http://127.0.0.1:1"}, Identities: one}); err == nil {
		t.Error("Smoke with one account succeeded, want an error")
	}
}

// noRevocations is a store for a verifier of service tokens.
type noRevocations struct{ auth.AccessTokenStore }

func (noRevocations) RevokedUntil(context.Context, string) (int64, error) { return 0, nil }
