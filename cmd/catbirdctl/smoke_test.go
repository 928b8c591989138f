package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"catbird/internal/workload"
	"catbird/test/harness"
)

func TestSmoke(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	t.Setenv("JWT_SECRET", harness.Secret)
	code, out, stderr := runTool(t, "smoke", "--url="+n.URL)
	if code != exitOK || !strings.Contains(out, "\npassed: ") || !strings.Contains(out, "is closed: both members have left") || !strings.Contains(out, "leaveConvo") {
		t.Errorf("exit code %d, printed %s%s", code, out, stderr)
	}
	code, out, stderr = runTool(t, "smoke", "--url="+n.URL, "--json")
	var r workload.SmokeReport
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != exitOK || !r.Passed || len(r.Steps) < 15 {
		t.Errorf("exit code %d, %v, printed %s%s", code, err, out, stderr)
	}
	if _, err := n.Admin(t).Conversation(t.Context(), r.Convo); err != nil {
		t.Errorf("the conversation of the report: %v", err)
	}
	code, out, stderr = runTool(t, "smoke", "--url="+n.URL, "--anonymous", "--without-health")
	if code != exitOK || !strings.Contains(out, "1 of 1 steps passed") || !strings.Contains(out, "no conversation") {
		t.Errorf("without accounts: exit code %d, printed %s%s", code, out, stderr)
	}
	code, out, stderr = runTool(t, "smoke", "--url="+n.URL, "--jwt-secret=another one")
	if code != exitCheckFailed || !strings.Contains(out, "\nFAILED: ") || !strings.Contains(out, "InvalidToken") || stderr != "" {
		t.Errorf("with a wrong secret: exit code %d, printed %s%s", code, out, stderr)
	}
}

func TestSmokeMentionsOnlyRealRetries(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	t.Setenv("JWT_SECRET", harness.Secret)
	node, err := url.Parse(n.URL)
	if err != nil {
		t.Fatal(err)
	}
	var refused atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(node)
	flaky := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, ".sendMessage") && !refused.Swap(true) {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	defer flaky.Close()
	code, out, stderr := runTool(t, "smoke", "--url="+flaky.URL)
	notes := regexp.MustCompile(`(?m)^.*(attempts|retries).*$`).FindAllString(out, -1)
	if code != exitOK || len(notes) != 1 || !strings.Contains(notes[0], "sendMessage") || !strings.HasSuffix(notes[0], "retries: 1") {
		t.Errorf("exit code %d, printed %s%s", code, out, stderr)
	}
}

func TestSmokeUsage(t *testing.T) {
	tokens := filepath.Join(t.TempDir(), "tokens")
	if err := os.WriteFile(tokens, []byte("hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	keys := filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(keys, []byte("\ufeffdid:web:ann.test\thunter2\r\n"), 0o600))
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"smoke", "--url=http://127.0.0.1:1", "--keys=" + keys}, "line 1: has no private key"},
		{[]string{"smoke", "--jwt-secret=x"}, "--url"},
		{[]string{"smoke", "--url=http://127.0.0.1:1"}, "JWT_SECRET"},
		{[]string{"smoke", "--url=nonsense", "--jwt-secret=x"}, "http://"},
		{[]string{"smoke", "--url=http://127.0.0.1:1", "--token=" + tokens}, "line 1"},
		{[]string{"smoke", "--url=http://127.0.0.1:1", "--token=" + tokens + "-none"}, "--token: open"},
		{[]string{"smoke", "--url=http://127.0.0.1:1", "--keys=" + tokens}, "--keys: read keys: line 1"},
		{[]string{"smoke", "--url=http://127.0.0.1:1", "--anonymous", "--keys=" + tokens}, "can't be used together"},
	} {
		code, out, stderr := runTool(t, test.args...)
		if code != exitFailure || out != "" || !strings.Contains(stderr, test.want) || strings.Contains(stderr, "hunter2") {
			t.Errorf("%v: exit code %d, printed %s and %q; want %q", test.args, code, out, stderr, test.want)
		}
	}
}
