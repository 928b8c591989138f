package router

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"catbird/conversation"
)

func TestRouting(t *testing.T) {
	t.Parallel()
	const getEpoch, query = "/xrpc/" + Prefix + "getEpoch", "?convoId=" + group
	e := newBareEnv(t, nil)
	for _, c := range []struct {
		method, target string
		code           conversation.Code
		allow          string
	}{
		{"GET", strings.Replace(epochPath, "getEpoch", "get%45poch", 1), "", ""},
		{"GET", getEpoch + "/" + query, conversation.MethodNotFound, ""},
		{"GET", strings.ToLower(getEpoch) + query, conversation.MethodNotFound, ""},
		{"GET", "/xrpc/../xrpc/" + Prefix + "getEpoch" + query, conversation.MethodNotFound, ""},
		{"GET", "/", conversation.MethodNotFound, ""},
		{"OPTIONS", "/xrpc/", conversation.MethodNotFound, ""},
		{"HEAD", epochPath, conversation.InvalidRequest, "GET"},
		{"POST", epochPath, conversation.InvalidRequest, "GET"},
		{"BREW", epochPath, conversation.InvalidRequest, "GET"},
		{"OPTIONS", "/xrpc/" + Prefix + "commit", conversation.InvalidRequest, "POST"},
	} {
		got := e.serve(withServiceToken(alice, newRequest(c.method, c.target, ""))).want(t, c.code)
		if allow := got.header.Get("Allow"); allow != c.allow {
			t.Errorf("%s %s: Allow is %q, want %q", c.method, c.target, allow, c.allow)
		}
	}
}

// A panic in the middleware must not let a request reach its endpoint.
func TestPanicInMiddlewareEndsTheRequest(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, func(c *Config) {
		c.Verifier = struct{ Verifier }{} // its methods panic
		c.OwnerName = func(string) string {
			t.Error("the endpoint was called")
			return ""
		}
	})
	if got := e.serve(withServiceToken(alice, newRequest("GET", epochPath, ""))); got.status != http.StatusInternalServerError {
		t.Errorf("got %d %s, want 500", got.status, got.raw)
	}
}

func TestGinModeIsIgnored(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"debug", "production"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRouting$")
		cmd.Env = append(os.Environ(), "GIN_MODE="+mode)
		if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "[GIN") {
			t.Errorf("GIN_MODE=%s: %v\n%s", mode, err, out)
		}
	}
}

func TestResponsesNameTheOwner(t *testing.T) {
	t.Parallel()
	e := newEnv(t, func(c *Config) { c.OwnerName = func(convo string) string { return "owner-of-" + convo } })
	e.createConvo()
	const owner = "owner-of-" + group
	hinted := withServiceToken(alice, newRequest("GET", epochPath, ""))
	hinted.Header.Set(HeaderOwner, "http://elsewhere.test/\x00")
	for name, c := range map[string]struct {
		got  response
		want string
	}{
		"change":          {e.send(alice, 0, "a").want(t, ""), owner},
		"query":           {e.get(alice, "getMessages", "convoId", group).want(t, ""), owner},
		"invalid hint":    {e.serve(hinted).want(t, ""), owner},
		"wrong epoch":     {e.send(alice, 5, "a").want(t, conversation.EpochMismatch), owner},
		"not a member":    {e.send(bob, 0, "a").want(t, conversation.NotMember), ""},
		"no conversation": {e.get(alice, "getConvos").want(t, ""), ""},
	} {
		if got := c.got.header.Get(HeaderOwner); got != c.want {
			t.Errorf("%s: the owner is %q, want %q", name, got, c.want)
		}
	}
}
