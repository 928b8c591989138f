package router

import (
	"bytes"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"catbird/conversation"
)

// checkErrorIsDocumented fails the test if the lexicon of a method does not list code.
func checkErrorIsDocumented(t testing.TB, method string, code conversation.Code) {
	t.Helper()
	lexicon, err := os.ReadFile("../lexicons/blue/catbird/mls/" + method + ".json")
	if err != nil || !bytes.Contains(lexicon, []byte(`"name": "`+code+`"`)) {
		t.Errorf("%s returned %s: add it to tools/apigen/descriptions.go and run make api", method, code)
	}
}

// The requests in docs/api.md succeed in a shell, and each response contains the comment
// below its request.
func TestDevicesGuide(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../docs/api.md")
	if err != nil {
		t.Fatal(err)
	}
	script := ""
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllSubmatch(guide, -1) {
		script += string(block[1])
	}
	e := newEnv(t, nil)
	server := httptest.NewServer(e.rt)
	defer server.Close()
	shell := exec.CommandContext(t.Context(), "sh", "-euc", script)
	shell.Env = []string{
		"PATH=" + os.Getenv("PATH"), "api=" + server.URL + "/xrpc/blue.catbird.mls",
		"alice=" + e.createSession("did:plc:alice"), "bob=" + token("did:plc:bob"),
	}
	out, err := shell.CombinedOutput()
	requests, responses := strings.Split(script, "\ncall ")[1:], strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(requests) != len(responses) {
		t.Fatalf("%d requests: %v\n%s", len(requests), err, out)
	}
	for i, request := range requests {
		_, want, _ := strings.Cut(strings.TrimSpace(request), "\n# ")
		if got := responses[i]; strings.Contains(got, `"error"`) || !strings.Contains(got, want) {
			t.Errorf("%s\ngot %s", request, got)
		}
	}
}
