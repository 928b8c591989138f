package router

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/gorilla/websocket"

	"catbird/conversation"
	"catbird/events"
)

// issuer signs Bob's service tokens, like a PDS whose clock is ahead by the given time.
type issuer struct {
	ahead      time.Duration
	withoutIAT bool
}

func (i issuer) token(lifetime time.Duration) string {
	now := time.Now().Add(i.ahead)
	claims := jwt.MapClaims{"iss": bob, "exp": now.Add(lifetime).Unix()}
	if !i.withoutIAT {
		claims["iat"] = now.Unix()
	}
	s, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	if err != nil {
		panic(err)
	}
	return s
}

func (i issuer) fresh() string { return i.token(time.Minute) }

func (e *env) exchange(token, device string) string {
	e.t.Helper()
	return e.callWithToken(token, "POST", "createSession", `{"deviceId":"`+device+`"}`).want(e.t, "").body["accessToken"].(string)
}

func (e *env) register(token, device string) response {
	e.t.Helper()
	return e.callWithToken(token, "POST", "publishKeyPackages", `{"deviceId":"`+device+`","keyPackages":[]}`)
}

// otherNode returns a node with its own caches and the same database.
func (e *env) otherNode() *env {
	return newEnv(e.t, func(c *Config) { c.Store, c.Verifier = e.store, newVerifier(e.t, e.store) })
}

func TestEarlierTokensCannotRegisterDevices(t *testing.T) {
	t.Parallel()
	for name, pds := range map[string]issuer{"same clock": {}, "clock ahead": {ahead: 20 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEnv(t, nil)
			other := e.otherNode()
			laptop, unused := e.exchange(pds.fresh(), "laptop"), pds.token(time.Hour)
			kept := []string{unused, e.exchange(pds.fresh(), "phone"), e.exchange(pds.fresh(), "spare"), e.exchange(pds.fresh(), "")}
			other.register(laptop, "laptop").want(t, "")
			for _, token := range kept {
				other.register(token, "phone").want(t, "")
			}

			e.callWithToken(laptop, "POST", "removeDevice", `{"deviceId":"phone"}`).want(t, "")
			fresh := pds.fresh()
			for _, token := range kept {
				for _, device := range []string{"phone", "new", "laptop"} {
					other.register(token, device).want(t, conversation.ExpiredToken)
				}
				other.callWithToken(token, "POST", "publishKeyPackage", `{"keyPackage":"b25l","cipherSuite":"`+suite+`"}`).want(t, conversation.ExpiredToken)
			}
			other.callWithToken(unused, "POST", "createSession", "{}").want(t, conversation.ExpiredToken)
			other.callWithToken(laptop, "GET", "getDevices", "").wantEach(t, "devices", "deviceId", "laptop")
			other.register(other.exchange(fresh, "phone"), "phone").want(t, "")
		})
	}
}

func TestRevocationHoldsForEveryMethod(t *testing.T) {
	t.Parallel()
	for _, revoking := range []string{"removeDevice", "deleteSession"} {
		t.Run(revoking, func(t *testing.T) {
			t.Parallel()
			e, pds := newEnv(t, nil), issuer{}
			other := e.otherNode()
			kept := []string{pds.token(time.Hour), e.exchange(pds.fresh(), "spare"), e.exchange(pds.fresh(), "")}
			changes := map[string]string{
				"removeDevice": `{"deviceId":"laptop"}`, "deleteSession": `{}`,
				"blockAccount": `{"did":"` + alice + `"}`, "unblockAccount": `{"did":"` + alice + `"}`,
				"acceptConvo": `{"convoId":"` + group + `"}`, "leaveConvo": `{"convoId":"` + group + `"}`,
				"commit":       `{"convoId":"` + group + `","commit":"b25l"}`,
				"addMembers":   `{"convoId":"` + group + `","didList":["` + alice + `"]}`,
				"createConvo":  `{"groupId":"` + group + `","cipherSuite":"` + suite + `"}`,
				"replaceConvo": `{"convoId":"` + group + `","newConvoId":"beef"}`,
				// The header of a proposal.
				"sendMessage": `{"convoId":"` + group + `","epoch":0,"ciphertext":"AAEAAgAAAAAAAAAAAAI="}`,
			}
			nodes := map[string]*env{} // a refusal may clear a cache, so each method gets its own
			for method := range changes {
				nodes[method] = &env{t: t}
				c := other.rt.config
				c.Verifier, c.Registerer = newVerifier(t, e.store), nil
				var err error
				if nodes[method].rt, err = New(c); err != nil {
					t.Fatal(err)
				}
				for _, token := range kept {
					nodes[method].callWithToken(token, "GET", "getConvos", "").want(t, "")
					e.callWithToken(token, "GET", "getConvos", "").want(t, "")
				}
			}

			e.callWithToken(pds.fresh(), "POST", revoking, `{"deviceId":"phone"}`).want(t, "")
			for _, token := range kept {
				for method, body := range changes {
					nodes[method].callWithToken(token, "POST", method, body).want(t, conversation.ExpiredToken)
				}
				for _, endpoint := range endpoints() {
					e.callWithToken(token, endpoint.method, endpoint.name, "").want(t, conversation.ExpiredToken)
					other.callWithToken(token, endpoint.method, endpoint.name, "").want(t, conversation.ExpiredToken)
				}
			}
			other.callWithToken(other.exchange(pds.fresh(), "laptop"), "GET", "getConvos", "").want(t, "")
		})
	}
}

func TestTokensWithoutIATCannotRegisterDevices(t *testing.T) {
	t.Parallel()
	e, pds := newEnv(t, nil), issuer{withoutIAT: true}
	e.register(pds.fresh(), "laptop").want(t, "")
	short, long := pds.fresh(), pds.token(time.Hour)
	e.callWithToken(pds.fresh(), "POST", "removeDevice", `{"deviceId":"phone"}`).want(t, "")
	for _, token := range []string{short, long, e.exchange(long, "phone")} {
		e.register(token, "phone").want(t, conversation.ExpiredToken)
	}
	e.register(e.exchange(pds.fresh(), "laptop"), "laptop").want(t, "")
	e.register(issuer{}.fresh(), "phone").want(t, "")
}

func TestEndingAllSessionsRevokesServiceTokens(t *testing.T) {
	t.Parallel()
	e, pds := newEnv(t, nil), issuer{}
	kept := pds.token(time.Hour)
	e.callWithToken(e.exchange(kept, ""), "POST", "deleteSession", "").want(t, "")
	e.exchange(kept, "") // ending one session revokes nothing else
	e.callWithToken(pds.fresh(), "POST", "deleteSession", "").want(t, "")
	e.otherNode().callWithToken(kept, "POST", "createSession", "").want(t, conversation.ExpiredToken)
	e.register(kept, "phone").want(t, conversation.ExpiredToken)
	e.exchange(pds.fresh(), "")
}

// subscribeWith returns a socket that has received #ready, or the status of the refusal.
func subscribeWith(t *testing.T, server *httptest.Server, token, query string) (*websocket.Conn, int) {
	t.Helper()
	url := "ws" + strings.TrimPrefix(server.URL, "http") + "/xrpc/" + Prefix + "subscribeEvents" + query
	ws, resp, err := websocket.DefaultDialer.DialContext(t.Context(), url, http.Header{"Authorization": {"Bearer " + token}})
	if resp == nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err != nil {
		return nil, resp.StatusCode
	}
	t.Cleanup(func() { _ = ws.Close() })
	if err := ws.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ws.ReadMessage(); err != nil {
		t.Fatal(err)
	}
	return ws, resp.StatusCode
}

func TestRevocationClosesSocketsOfServiceTokens(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"deleteSession", "removeDevice"} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			e, server := newPublishingEnv(t)
			kept := issuer{}.token(time.Hour)
			ws, _ := subscribeWith(t, server, kept, "")
			e.callWithToken(issuer{}.fresh(), "POST", method, `{"deviceId":"phone"}`).want(t, "")
			if _, text, err := ws.ReadMessage(); !websocket.IsCloseError(err, websocket.CloseServiceRestart) {
				t.Errorf("got %s, %v, want a closed socket", text, err)
			}
			if _, status := subscribeWith(t, server, kept, ""); status != http.StatusUnauthorized {
				t.Errorf("subscribing again: status %d, want 401", status)
			}
		})
	}
}

func TestDevicesEvent(t *testing.T) {
	t.Parallel()
	e, server := newPublishingEnv(t)
	ws, _ := subscribeWith(t, server, issuer{}.fresh(), "?devices=true")
	e.register(issuer{}.fresh(), "phone").want(t, "")
	if _, text, err := ws.ReadMessage(); err != nil || !strings.Contains(string(text), "#devices") {
		t.Errorf("got %s, %v, want #devices", text, err)
	}
}

// newPublishingEnv returns an env whose changes cause events, and a server for it.
func newPublishingEnv(t *testing.T) (*env, *httptest.Server) {
	t.Helper()
	e := newEnv(t, nil)
	hub := events.New(events.Config{Store: e.store, Encode: EncodeEvent, Logger: slog.New(slog.DiscardHandler)})
	store := events.NewStore(e.store, hub)
	e = newEnv(t, func(c *Config) { c.Store, c.Events, c.Verifier = store, hub, newVerifier(t, store) })
	server := httptest.NewServer(e.rt)
	t.Cleanup(server.Close)
	hub.Start()
	t.Cleanup(func() {
		if err := hub.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return e, server
}
