package router

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/conversation"
	"catbird/events"
	"catbird/persistence"
	"catbird/router/xrpc"
	"catbird/test/tier"
)

// newBareEnv returns an env without a store. Its dispatcher accepts everything, and tokens
// are the caller's DID.
func newBareEnv(t testing.TB, configure func(*Config)) *env {
	t.Helper()
	e := &env{t: t, logs: &logBuffer{}}
	c := Config{
		Dispatcher: fakeDispatcher{
			epoch: func(context.Context, string, string) (int64, error) { return 7, nil },
			execute: func(_ context.Context, r *conversation.Request) (conversation.Result, error) {
				return conversation.Result{ID: r.ID, Epoch: 7, Seq: 1}, nil
			},
		},
		Events: events.New(events.Config{Encode: EncodeEvent, Logger: slog.New(slog.DiscardHandler)}),
		Store:  fakeStore{}, Verifier: fakeVerifier{}, Logger: slog.New(slog.NewJSONHandler(e.logs, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	if configure != nil {
		configure(&c)
	}
	var err error
	if e.rt, err = New(c); err != nil {
		t.Fatal(err)
	}
	return e
}

const epochPath = "/xrpc/" + Prefix + "getEpoch?convoId=" + group

func TestNewChecksItsConfig(t *testing.T) {
	t.Parallel()
	if _, err := New(Config{}); err == nil {
		t.Error("New accepted an empty configuration")
	}
}

func TestBearerToken(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, nil)
	for name, tt := range map[string]struct {
		values []string
		want   conversation.Code
	}{
		"bearer":       {[]string{"Bearer " + alice}, ""},
		"lower case":   {[]string{"bearer  " + alice}, ""},
		"no header":    {nil, conversation.AuthenticationRequired},
		"basic":        {[]string{"Basic YTpi"}, conversation.AuthenticationRequired},
		"only a token": {[]string{alice}, conversation.AuthenticationRequired},
		"no token":     {[]string{"Bearer "}, conversation.AuthenticationRequired},
		"two headers":  {[]string{"Bearer " + alice, "Bearer " + bob}, conversation.InvalidToken},
	} {
		r := newRequest("GET", epochPath, "")
		r.Header["Authorization"] = tt.values
		if a := e.serve(r); a.code() != tt.want {
			t.Errorf("%s: got %d %s, want %q", name, a.status, a.raw, tt.want)
		}
	}
}

func TestRequestID(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, nil)
	seen := map[string]bool{}
	for given, kept := range map[string]bool{
		"": false, "abc-123_./:+=": true, strings.Repeat("x", 128): true, strings.Repeat("x", 129): false,
		"a b": false, "a\"b": false, "<script>": false, "ä": false, "${jndi:ldap://x}": false,
	} {
		r := withToken(alice, newRequest("GET", epochPath, ""))
		r.Header["X-Request-Id"] = []string{given}
		got := e.serve(r).want(t, "").header.Get("X-Request-Id")
		if (got == given) != kept || got == "" || seen[got] {
			t.Errorf("request id %q: response has %q", given, got)
		}
		seen[got] = true
	}
	for _, line := range e.logs.lines(t, "request") {
		if !seen[line["request_id"].(string)] {
			t.Errorf("log line has an unknown request id: %v", line)
		}
	}
}

func TestRequestIsLogged(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, nil)
	e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, "")
	line := e.logs.lines(t, "request")[0]
	for k, want := range map[string]any{
		"level": "DEBUG", "component": "router", "method": "GET", "path": "/xrpc/" + Prefix + "getEpoch",
		"status": 200.0, "op": "get_epoch", "did": alice,
	} {
		if line[k] != want {
			t.Errorf("%s is %v, want %v", k, line[k], want)
		}
	}
	if d, ok := line["request_duration"].(float64); !ok || d < 0 || d > 10 {
		t.Errorf("request_duration is %v", line["request_duration"])
	}
	if strings.Contains(e.logs.b.String(), "Bearer") {
		t.Error("the token is in the log")
	}
}

// At the default level only requests that failed or took long are logged.
func TestFailedAndSlowRequestsAreLoggedAtInfo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		took := time.Duration(0)
		e := newBareEnv(t, func(c *Config) {
			c.Dispatcher = fakeDispatcher{epoch: func(context.Context, string, string) (int64, error) {
				time.Sleep(took)
				return 7, nil
			}}
		})
		for _, c := range []struct {
			path  string
			took  time.Duration
			code  conversation.Code
			level string
		}{
			{epochPath, slowRequest - 1, "", "DEBUG"},
			{epochPath, slowRequest, "", "INFO"},
			{"/x", 0, conversation.MethodNotFound, "INFO"},
		} {
			took = c.took
			e.serve(withToken(alice, newRequest("GET", c.path, ""))).want(t, c.code)
			lines := e.logs.lines(t, "request")
			if got := lines[len(lines)-1]["level"]; got != c.level {
				t.Errorf("%s after %v is logged at level %v, want %s", c.path, c.took, got, c.level)
			}
		}
	})
}

func TestLoggedPathIsEscaped(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, nil)
	r := withToken(alice, newRequest("GET", "/x", ""))
	r.URL.Path = "/a\n{\"msg\":\"forged\"}" + strings.Repeat("x", 1000)
	e.serve(r).want(t, conversation.MethodNotFound)
	if len(e.logs.lines(t, "forged")) != 0 || len(e.logs.lines(t, "request")[0]["path"].(string)) > maxLoggedPath {
		t.Errorf("logged %s", e.logs.b.String())
	}
}

func TestPanicBecomesInternalError(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, func(c *Config) { c.Dispatcher = fakeDispatcher{} }) // nil functions
	a := e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, conversation.InternalServerError)
	line := e.logs.lines(t, "request panicked")
	if len(line) != 1 || line[0]["request_id"] != a.header.Get("X-Request-Id") || !strings.Contains(line[0]["stack"].(string), "getEpoch") {
		t.Errorf("logged %v", line)
	}
	if strings.Contains(string(a.raw), "nil pointer") {
		t.Errorf("the response reveals the panic: %s", a.raw)
	}
	if n := e.rt.inFlight.requests.Load(); n != 0 {
		t.Errorf("%d requests are in flight after the panic", n)
	}
	e = newBareEnv(t, func(c *Config) {
		c.Dispatcher = fakeDispatcher{epoch: func(context.Context, string, string) (int64, error) { panic(http.ErrAbortHandler) }}
	})
	defer func() {
		if recover() != http.ErrAbortHandler {
			t.Error("http.ErrAbortHandler was not passed on to net/http")
		}
	}()
	e.rt.ServeHTTP(httptest.NewRecorder(), withToken(alice, newRequest("GET", epochPath, "")))
}

func TestDrainingClosesConnections(t *testing.T) {
	t.Parallel()
	draining := false
	e := newBareEnv(t, func(c *Config) { c.Draining = func() bool { return draining } })
	for _, want := range []string{"", "close"} {
		for _, path := range []string{epochPath, "/nowhere"} {
			a := e.serve(withToken(alice, newRequest("GET", path, "")))
			if got := a.header.Get("Connection"); got != want {
				t.Errorf("draining %v: %s responds with Connection %q", draining, path, got)
			}
		}
		draining = true
	}
}

func TestRateLimitHeaders(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	e := newBareEnv(t, func(c *Config) {
		c.RateLimit, c.RateBurst = 0.5, 2
		c.Clock = func() time.Time { return now }
	})
	call := func(did string) response { return e.serve(withToken(did, newRequest("GET", epochPath, ""))) }
	for _, want := range [][3]string{{"2", "1", "2"}, {"2", "0", "4"}} {
		h := call(alice).want(t, "").header
		if got := [3]string{h.Get("RateLimit-Limit"), h.Get("RateLimit-Remaining"), h.Get("RateLimit-Reset")}; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	if a := call(alice).want(t, conversation.RateLimitExceeded); a.header.Get("Retry-After") != "2" {
		t.Errorf("Retry-After %q, want 2", a.header.Get("Retry-After"))
	}
	call(alice+"#phone").want(t, conversation.RateLimitExceeded) // of the same account
	call(bob).want(t, "")
	if h := newBareEnv(t, nil).serve(withToken(alice, newRequest("GET", epochPath, ""))).header; h.Get("RateLimit-Limit") != "" {
		t.Error("RateLimit-Limit is set without a rate limit")
	}
}

// blockingDispatcher blocks every operation until proceed is closed.
type blockingDispatcher struct {
	started chan struct{} // one value for each operation
	proceed chan struct{}
}

func (s blockingDispatcher) wait(ctx context.Context) error {
	s.started <- struct{}{}
	select {
	case <-s.proceed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s blockingDispatcher) Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
	return conversation.Result{ID: r.ID}, s.wait(ctx)
}

func (s blockingDispatcher) Epoch(ctx context.Context, _, _ string) (int64, error) {
	return 0, s.wait(ctx)
}

func (s blockingDispatcher) CountPath(context.Context, conversation.Op, string) {}

func newBlockingDispatcher() blockingDispatcher {
	return blockingDispatcher{make(chan struct{}, 100), make(chan struct{})}
}

func TestMaxInFlight(t *testing.T) {
	t.Parallel()
	s := newBlockingDispatcher()
	e := newBareEnv(t, func(c *Config) { c.Dispatcher, c.MaxInFlight = s, 2 })
	var wg sync.WaitGroup
	for _, did := range []string{alice, bob} {
		wg.Go(func() { e.serve(withToken(did, newRequest("GET", epochPath, ""))).want(t, "") })
		<-s.started
	}
	a := e.serve(withToken(carol, newRequest("GET", epochPath, ""))).want(t, conversation.Overloaded)
	if a.header.Get("Retry-After") != "1" {
		t.Errorf("Retry-After %q, want 1", a.header.Get("Retry-After"))
	}
	close(s.proceed)
	wg.Wait()
	e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, "")
}

func sendBody(size int) string {
	return `{"convoId":"` + group + `","epoch":0,"ciphertext":"` + strings.Repeat("A", size) + `"}`
}

func TestMaxInFlightBytes(t *testing.T) {
	t.Parallel()
	s := newBlockingDispatcher()
	const limit = 1 << 20
	e := newBareEnv(t, func(c *Config) { c.Dispatcher = s })
	e.rt.inFlight.maxBytes, e.rt.inFlight.accountBytes = limit, limit/maxAccountShare
	body := sendBody(10_000) // received in one chunk and copied once
	post := func(did string, withLength bool) response {
		r := withToken(did, httptest.NewRequest("POST", "/xrpc/"+Prefix+"sendMessage", strings.NewReader(body)))
		if !withLength {
			r.ContentLength = -1
		}
		return e.serve(r)
	}
	var wg sync.WaitGroup
	// fill sends requests, which stay in flight, until one is rejected, and counts the others.
	fill := func(did string) (n int) {
		for ; ; n++ {
			rejected := make(chan struct{})
			wg.Go(func() {
				defer close(rejected)
				if a := post(did, true); a.code() != conversation.Overloaded {
					a.want(t, "")
				}
			})
			select {
			case <-s.started:
			case <-rejected:
				return n
			}
		}
	}
	for account := 0; fill(fmt.Sprintf("did:plc:account%d", account)) > 0; account++ {
		if n := e.rt.inFlight.bytes.Load(); account == 0 && n > limit/maxAccountShare {
			t.Errorf("one account reserves %d bytes of %d", n, limit)
		}
	}
	post("did:plc:another", true).want(t, conversation.Overloaded)
	post("did:plc:another", false).want(t, conversation.Overloaded)
	close(s.proceed)
	wg.Wait()
	post(alice, false).want(t, "")
	if n := e.rt.inFlight.bytes.Load(); n != 0 {
		t.Errorf("%d bytes are reserved without requests in flight", n)
	}
	for i := range e.rt.inFlight.shards {
		if n := len(e.rt.inFlight.shards[i].accounts); n != 0 {
			t.Errorf("%d accounts are tracked without requests in flight", n)
		}
	}
}

func TestMaxInFlightBytesOfResponses(t *testing.T) {
	t.Parallel()
	large := persistence.MessagesPage{Messages: []persistence.Message{{Ciphertext: make([]byte, minInFlightBytes/responseCopies+1)}}}
	e := newBareEnv(t, func(c *Config) {
		c.Memory = 1 // one such response needs more than an account's share
		c.Store = fakeStore{messages: func(persistence.MessagesQuery) (persistence.MessagesPage, error) { return large, nil }}
	})
	e.serve(withToken(alice, newRequest("GET", "/xrpc/"+Prefix+"getMessages?convoId=a", ""))).want(t, conversation.Overloaded)
}

func TestBodySizeLimits(t *testing.T) {
	tier.More(t)
	t.Parallel()
	e := newBareEnv(t, nil)
	s := httptest.NewServer(e.rt)
	defer s.Close()
	post := func(name string, body io.Reader) response {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), "POST", s.URL+"/xrpc/"+Prefix+name, body)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := s.Client().Do(withToken(alice, r))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return readResponse(t, resp)
	}
	chunked := func(s string) io.Reader { return io.MultiReader(strings.NewReader(s)) } // without Content-Length
	full := sendBody((conversation.MaxMessage + 2) / 3 * 4)
	post("sendMessage", strings.NewReader(full)).want(t, conversation.MessageTooLarge) // two bytes too large
	full = sendBody(conversation.MaxMessage / 3 * 4)                                   // the largest message without padding
	post("sendMessage", strings.NewReader(full)).want(t, "")
	post("sendMessage", chunked(full)).want(t, "")
	post("sendMessage", chunked(sendBody(1000))).want(t, "")
	post("sendMessage", strings.NewReader(sendBody(1000))).want(t, "")

	tooLong := strings.Repeat(" ", maxBodyDefault+1)
	post("confirmWelcome", strings.NewReader(tooLong)).want(t, conversation.MessageTooLarge)
	if a := post("confirmWelcome", chunked(tooLong)).want(t, conversation.MessageTooLarge); !strings.Contains(string(a.raw), fmt.Sprint(maxBodyDefault)) {
		t.Errorf("the error does not mention the limit: %s", a.raw)
	}
	post("confirmWelcome", strings.NewReader("")).want(t, conversation.InvalidRequest)
	post("confirmWelcome", strings.NewReader("[]")).want(t, conversation.InvalidRequest)
}

// The server does not wait forever for the rest of a body.
func TestIncompleteBodyTimesOut(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, func(c *Config) { c.RequestTimeout = 50 * time.Millisecond })
	s := httptest.NewServer(e.rt)
	defer s.Close()
	conn, err := net.Dial("tcp", s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "POST /xrpc/%scommit HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 100\r\n\r\n{", Prefix, alice)
	response, err := io.ReadAll(conn) // the server closes the connection
	if err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 400") || !strings.Contains(string(response), "took too long") {
		t.Errorf("got %q, %v", response, err)
	}
}

// slowReader delays each read.
type slowReader struct {
	io.Reader
	delay time.Duration
}

func (r slowReader) Read(p []byte) (int, error) {
	<-time.After(r.delay)
	return r.Reader.Read(p)
}

// The timeout for processing starts when the body has arrived.
func TestSlowBodyDoesNotReduceTheTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var left time.Duration
		e := newBareEnv(t, func(c *Config) {
			c.Dispatcher = fakeDispatcher{execute: func(ctx context.Context, r *conversation.Request) (conversation.Result, error) {
				deadline, _ := ctx.Deadline()
				left = time.Until(deadline)
				return conversation.Result{}, ctx.Err()
			}}
		})
		body := slowReader{strings.NewReader(sendBody(4)), 20 * time.Second}
		e.serve(withToken(alice, httptest.NewRequest("POST", "/xrpc/"+Prefix+"sendMessage", body))).want(t, "")
		if left != defaultTimeout {
			t.Errorf("%v are left for processing, want %v", left, defaultTimeout)
		}
	})
}

func TestRequestTimeout(t *testing.T) {
	t.Parallel()
	s := newBlockingDispatcher()
	e := newBareEnv(t, func(c *Config) { c.Dispatcher, c.RequestTimeout = s, 10*time.Millisecond })
	e.serve(withToken(alice, newRequest("GET", epochPath, ""))).want(t, conversation.Unavailable)
	e.serve(withToken(alice, newRequest("POST", "/xrpc/"+Prefix+"sendMessage", sendBody(4)))).want(t, conversation.OutcomeUnknown)
}

// A timeout during authentication means that nothing was changed.
func TestTimeoutDuringAuthentication(t *testing.T) {
	t.Parallel()
	e := newBareEnv(t, func(c *Config) { c.Verifier = fakeVerifier{err: context.DeadlineExceeded} })
	e.serve(withToken(alice, newRequest("POST", "/xrpc/"+Prefix+"sendMessage", sendBody(4)))).want(t, conversation.Unavailable)
}

func TestClientDisconnects(t *testing.T) {
	t.Parallel()
	s := newBlockingDispatcher()
	e := newBareEnv(t, func(c *Config) { c.Dispatcher = s })
	ctx, disconnect := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		e.serve(withToken(alice, newRequest("GET", epochPath, "")).WithContext(ctx))
	}()
	<-s.started
	disconnect()
	<-done
	if n := testutil.ToFloat64(e.rt.metrics.requests.WithLabelValues("get_epoch", "499")); n != 1 {
		t.Errorf("counted %v times, want once", n)
	}
	if line := e.logs.lines(t, "request")[0]; line["status"] != 499.0 {
		t.Errorf("logged %v", line)
	}
	if len(e.logs.lines(t, "request failed")) != 0 {
		t.Error("a disconnected client is logged as an internal error")
	}
}

func TestMetrics(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo()
	e.get(alice, "getEpoch", "convoId", group).want(t, "")
	e.get(bob, "getEpoch", "convoId", group).want(t, conversation.NotMember)
	for labels, n := range map[[2]string]float64{
		{"create_convo", "200"}: 1, {"get_epoch", "200"}: 1, {"get_epoch", "403"}: 1, {"send_message", "200"}: 0,
	} {
		if got := testutil.ToFloat64(e.rt.metrics.requests.WithLabelValues(labels[0], labels[1])); got != n {
			t.Errorf("%v: %v, want %v", labels, got, n)
		}
	}
	if n := testutil.CollectAndCount(e.reg, "http_errors_total"); n != len(xrpc.Statuses) {
		t.Errorf("%d series of errors, want one for each of %d codes", n, len(xrpc.Statuses))
	}
	if n := testutil.CollectAndCount(e.reg, "http_request_duration_seconds"); n != len(endpoints())+2+2*len(conversation.Commands()) { // with check_link and unknown
		t.Errorf("%d series of durations, want one for each operation, and one for each path of a change", n)
	}
}

// pathRecorder records the calls of CountPath.
type pathRecorder struct {
	Dispatcher
	paths []string
}

func (p *pathRecorder) CountPath(_ context.Context, op conversation.Op, convo string) {
	p.paths = append(p.paths, string(op)+" "+convo)
}

func TestGetMessagesCountsItsPath(t *testing.T) {
	t.Parallel()
	var recorder pathRecorder
	e := newEnv(t, func(c *Config) {
		recorder.Dispatcher = c.Dispatcher
		c.Dispatcher = &recorder
	})
	e.createConvo()
	e.get(alice, "getMessages", "convoId", strings.ToUpper(group)).want(t, "")
	e.get(alice, "getMessages", "convoId", group, "limit", "0").want(t, conversation.InvalidRequest)
	if got := recorder.paths; len(got) != 1 || got[0] != "get_messages "+group {
		t.Errorf("counted %v, want one get_messages call", got)
	}
}
