package router

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"catbird/conversation"
	"catbird/events"
	"catbird/persistence/sqlite"
	"catbird/router/auth"
	"catbird/router/xrpc"
	"catbird/test/sqlitetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	alice = "did:plc:alice2222222222222222222"
	bob   = "did:plc:bob222222222222222222222"
	carol = "did:plc:carol2222222222222222222"
	dave  = "did:plc:dave22222222222222222222"
	suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
	group = "abcdef012345"
)

var secret = []byte("a secret of at least thirty-two bytes")

// env is a Router with an embedded SQLite store and a dispatcher without actors.
type env struct {
	t     testing.TB
	rt    *Router
	store *sqlite.Store
	logs  *logBuffer
	reg   *prometheus.Registry
}

// directDispatcher executes changes directly in the store.
type directDispatcher struct {
	store  *sqlite.Store
	policy conversation.Policy
}

func (d directDispatcher) Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
	return d.store.ExecuteDirect(ctx, r, conversation.Env{Now: time.Now().UTC().Truncate(time.Microsecond), Policy: d.policy})
}

func (d directDispatcher) Epoch(ctx context.Context, convo, caller string) (int64, error) {
	return d.store.Epoch(ctx, convo, caller)
}

func (d directDispatcher) CountPath(context.Context, conversation.Op, string) {}

// newEnv returns an env. configure, if not nil, changes its configuration.
func newEnv(t testing.TB, configure func(*Config)) *env {
	t.Helper()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Dir: sqlitetest.Dir(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := store.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	e := &env{t: t, store: store, logs: &logBuffer{}, reg: prometheus.NewRegistry()}
	hub := events.New(events.Config{Store: store, Encode: EncodeEvent, Logger: slog.New(slog.DiscardHandler)})
	c := Config{
		Dispatcher: directDispatcher{store, conversation.DefaultPolicy()}, Store: store, Events: hub, Verifier: newVerifier(t, store),
		Registerer: e.reg, Logger: slog.New(slog.NewJSONHandler(e.logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	if configure != nil {
		configure(&c)
	}
	if e.rt, err = New(c); err != nil {
		t.Fatal(err)
	}
	return e
}

// noAccessTokens is a store for verifiers that verify only service tokens.
type noAccessTokens struct{ auth.AccessTokenStore }

func (noAccessTokens) RevokedUntil(context.Context, string) (int64, error) { return 0, nil }

func newVerifier(t testing.TB, tokens auth.AccessTokenStore) *auth.Verifier {
	t.Helper()
	v, err := auth.New(auth.Config{JWTSecret: secret, AccessTokens: tokens, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// logBuffer collects log lines.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

// lines returns the log lines with the message msg.
func (l *logBuffer) lines(t testing.TB, msg string) (out []map[string]any) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.b.String()) {
		var m map[string]any
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatalf("log line %q: %v", line, err)
		}
		if m["msg"] == msg {
			out = append(out, m)
		}
	}
	return out
}

func token(did string) string {
	s, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"iss": did, "exp": time.Now().Add(time.Minute).Unix()}).SignedString(secret)
	if err != nil {
		panic(err)
	}
	return s
}

// obj is a JSON object.
type obj map[string]any

// response is a response of the API.
type response struct {
	status int
	header http.Header
	raw    []byte
	body   obj
}

func (a response) code() conversation.Code {
	s, _ := a.body["error"].(string)
	return conversation.Code(s)
}
func (a response) num(field string) int64 { n, _ := a.body[field].(float64); return int64(n) }
func (a response) list(field string) (out []obj) {
	l, _ := a.body[field].([]any)
	for _, v := range l {
		out = append(out, obj(v.(map[string]any)))
	}
	return out
}

func (e *env) serve(r *http.Request) response {
	e.t.Helper()
	rec := httptest.NewRecorder()
	e.rt.ServeHTTP(rec, r)
	a := readResponse(e.t, rec.Result())
	if name, ok := endpointNames()[r.URL.Path]; ok && a.code() != "" {
		checkErrorIsDocumented(e.t, name, a.code())
	}
	return a
}

// endpointNames returns the names of the endpoints by path.
var endpointNames = sync.OnceValue(func() map[string]string {
	names := map[string]string{}
	for _, e := range endpoints() {
		names["/xrpc/"+e.nsid] = e.name
	}
	return names
})

func readResponse(t testing.TB, resp *http.Response) response {
	t.Helper()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	a := response{status: resp.StatusCode, header: resp.Header, raw: raw}
	if err := json.Unmarshal(raw, &a.body); err != nil {
		t.Fatalf("status %d, body %.200q: %v", resp.StatusCode, raw, err)
	}
	return a
}

// withServiceToken adds a token of did to r, unless did is "".
func withServiceToken(did string, r *http.Request) *http.Request {
	if did != "" {
		r.Header.Set("Authorization", "Bearer "+token(did))
	}
	return r
}

func newRequest(method, target, body string) *http.Request {
	return httptest.NewRequest(method, target, strings.NewReader(body))
}

// post calls a procedure. body is an obj, or a string to send as it is.
func (e *env) post(did, name string, body any) response {
	e.t.Helper()
	text, ok := body.(string)
	if !ok {
		raw, err := json.Marshal(body)
		if err != nil {
			e.t.Fatal(err)
		}
		text = string(raw)
	}
	return e.serve(withServiceToken(did, newRequest("POST", "/xrpc/"+Prefix+name, text)))
}

// get calls a query. parameters alternate between names and values.
func (e *env) get(did, name string, parameters ...string) response {
	e.t.Helper()
	q := url.Values{}
	for i := 0; i < len(parameters); i += 2 {
		q.Add(parameters[i], parameters[i+1])
	}
	return e.serve(withServiceToken(did, newRequest("GET", "/xrpc/"+Prefix+name+"?"+q.Encode(), "")))
}

// want fails the test unless the response is an error with that code, or a success if
// code is "". It returns the response.
func (a response) want(t testing.TB, code conversation.Code) response {
	t.Helper()
	status := http.StatusOK
	if code != "" {
		status = xrpc.Statuses[code]
	}
	if a.status != status || a.code() != code {
		t.Fatalf("got %d %.300s, want %d %s", a.status, a.raw, status, code)
	}
	return a
}

// createConvo creates the test conversation as alice, with the given members.
func (e *env) createConvo(members ...string) {
	e.t.Helper()
	e.post(alice, "createConvo", obj{"groupId": group, "cipherSuite": suite, "initialMembers": members}).want(e.t, "")
}

func (e *env) send(did string, epoch int64, text string) response {
	e.t.Helper()
	return e.post(did, "sendMessage", obj{"convoId": group, "epoch": epoch, "ciphertext": bytesObject(text)})
}

func bytesObject(s string) obj { return obj{"$bytes": base64Of(s)} }

func base64Of(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func fromBase64(t testing.TB, s string) string {
	t.Helper()
	b, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		t.Fatalf("%q: %v", s, err)
	}
	return string(b)
}

// fromBytesObject returns the content of a field of the AT Protocol's type bytes.
func fromBytesObject(t testing.TB, v any) string {
	t.Helper()
	s, ok := v.(map[string]any)["$bytes"].(string)
	if !ok {
		t.Fatalf("%v is not an object with $bytes", v)
	}
	return fromBase64(t, s)
}

func hashOf(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:])
}
