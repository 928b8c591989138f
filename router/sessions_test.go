package router

import (
	"strings"
	"testing"
	"time"

	"catbird/conversation"
)

// createSession creates a session of did and returns its access token.
func (e *env) createSession(did string) string {
	e.t.Helper()
	a := e.post(did, "createSession", "").want(e.t, "") // the body may be empty
	expires, err := time.Parse(time.RFC3339, a.body["expiresAt"].(string))
	if d := time.Until(expires); err != nil || d < 59*time.Minute || d > time.Hour {
		e.t.Errorf("expires in %v, error %v", d, err)
	}
	return a.body["accessToken"].(string)
}

// callWithToken sends a request with a given token.
func (e *env) callWithToken(token, method, name, body string) response {
	e.t.Helper()
	return e.serve(withToken(token, newRequest(method, "/xrpc/"+Prefix+name, body)))
}

func TestSessions(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob)
	first, second := e.createSession(alice), e.createSession(alice)
	for range 2 {
		if a := e.callWithToken(first, "GET", "getEpoch?convoId="+group, "").want(t, ""); a.num("currentEpoch") != 0 {
			t.Errorf("got %v, want epoch 0", a.body)
		}
	}
	e.callWithToken(first, "POST", "leaveConvo", `{"convoId":"`+group+`"}`).want(t, "")
	e.callWithToken(second, "GET", "getEpoch?convoId="+group, "").want(t, conversation.NotMember) // alice has left

	e.callWithToken(first, "POST", "createSession", "{}").want(t, conversation.InvalidToken)
	e.callWithToken(first, "POST", "deleteSession", "{}").want(t, "")
	e.callWithToken(first, "POST", "deleteSession", "{}").want(t, conversation.ExpiredToken)
	e.callWithToken(second, "GET", "getConvos", "").want(t, "")

	third := e.createSession(alice + "#phone")
	e.post(alice, "deleteSession", "").want(t, "") // with a service token: all sessions of the account
	e.callWithToken(third, "GET", "getConvos", "").want(t, conversation.ExpiredToken)

	e.logs.mu.Lock()
	defer e.logs.mu.Unlock()
	for _, token := range []string{first, second, third} {
		if strings.Contains(e.logs.b.String(), token) {
			t.Error("the log contains an access token")
		}
	}
}

// Requests with an access token count toward the rate limit of the account.
func TestSessionsHaveTheRateLimitOfTheAccount(t *testing.T) {
	t.Parallel()
	e := newEnv(t, func(c *Config) { c.RateLimit, c.RateBurst = 0.001, 3 })
	token := e.createSession(alice)
	e.callWithToken(token, "GET", "getConvos", "").want(t, "")
	e.get(alice, "getConvos").want(t, "")
	e.callWithToken(token, "GET", "getConvos", "").want(t, conversation.RateLimitExceeded)
	e.get(bob, "getConvos").want(t, "")
}
