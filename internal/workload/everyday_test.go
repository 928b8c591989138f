package workload_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/tier"
)

func everydayConfig(urls ...string) workload.Config {
	cfg := fullMixConfig(urls...)
	cfg.Conversations, cfg.Members, cfg.Clients = 8, 5, 2
	cfg.Chat, cfg.DIDs, cfg.Mix = true, workload.EverydayAccounts(3*cfg.Conversations, cfg.Members), workload.EverydayMix()
	// This load has no pauses, so more typing indicators would exceed their rate limit.
	cfg.Mix[workload.SendEphemeral] = cfg.Mix[workload.SendMessage] / 4
	return cfg
}

// A test of the chat app compares testdata/everyday-requests.txt with the requests of the real app.
func TestEverydayLoadMakesTheRequestsOfTheApp(t *testing.T) { testEverydayLoad(t, false) }

func TestEverydayLoadAnswersWebPushes(t *testing.T) {
	tier.Long(t, "waits until a node notifies")
	testEverydayLoad(t, true)
}

func testEverydayLoad(t *testing.T, awaitPushes bool) {
	var engine *workload.Engine
	started := make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		<-started
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = engine.Push(r.URL.Path[1:], body)
		}
		if err != nil {
			t.Error(err)
		}
	}))
	t.Cleanup(service.Close)
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true), func(c *config.Config) { c.Push.AllowHosts = []string{service.Listener.Addr().String()} })
	cfg := everydayConfig(n.URL)
	cfg.DeviceKeys, cfg.PushService, cfg.Rate, cfg.Duration = true, service.URL, 100, harness.DefaultTimeout
	lacking := map[string]bool{"commit": true, "putBackup": true}
	if awaitPushes {
		// With more openings, the accounts would read every message before its push is sent.
		cfg.Mix[workload.OpenApp] = 10
	}
	var connections atomic.Int64
	transport := catbird.NewTransport()
	t.Cleanup(transport.CloseIdleConnections)
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		connections.Add(1)
		return dial(ctx, network, address)
	}
	cfg.HTTP = &http.Client{Transport: transport}
	var mu sync.Mutex
	operations, pushes := 0, 0
	cfg.ObserveAttempt = func(o catbird.Observation) {
		mu.Lock()
		defer mu.Unlock()
		delete(lacking, o.Endpoint)
	}
	cfg.Observe = func(o workload.Operation) {
		mu.Lock()
		defer mu.Unlock()
		if o.Op == workload.AnswerPush {
			pushes++
		}
		if operations++; operations >= 200 && len(lacking) == 0 && (!awaitPushes || pushes >= 50) {
			engine.Stop()
		}
	}
	engine, err := workload.New(cfg)
	if close(started); err != nil {
		t.Fatal(err)
	}
	r, err := engine.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(lacking) > 0 || connections.Load() < int64(len(cfg.DIDs)) {
		t.Errorf("the load lacks %v, and has opened %d connections for %d devices", lacking, connections.Load(), len(cfg.DIDs))
	}
	if !r.OK() || r.Total.Failed != 0 || r.Delivery.Count == 0 {
		t.Fatalf("verification: %+v, errors: %+v, delivery: %+v", r.Verification, r.Errors, r.Delivery)
	}
	var text strings.Builder
	if err := r.Write(&text); err != nil || !regexp.MustCompile(`p95 of sendMessage [1-9].*, of openApp [1-9]`).MatchString(text.String()) {
		t.Errorf("the report lacks the figures that define the capacity (%v):\n%s", err, &text)
	}
	_, _, metrics := harness.Get(t, n.URL+"/metrics")
	count := func(series string) (n float64) {
		for _, m := range regexp.MustCompile(`(?m)^`+series+` (\S+)$`).FindAllStringSubmatch(metrics, -1) {
			v, _ := strconv.ParseFloat(m[1], 64) // 0 fails the test
			n += v
		}
		return n
	}
	methods, err := os.ReadFile("testdata/everyday-requests.txt")
	if err != nil {
		t.Fatal(err)
	}
	for method := range strings.FieldsSeq(string(methods)) {
		op := strings.ToLower(regexp.MustCompile(`[A-Z]`).ReplaceAllString(method, "_$0"))
		if count(`http_requests_total\{op="`+op+`",status="(?:101|200)"\}`) == 0 {
			t.Errorf("the load never calls %s", method)
		}
	}
	if n := count(`http_requests_total\{op="get_outdated",status="200"\}`); n > 0 {
		t.Errorf("the workers have asked %v times for what their pushes list", n)
	}
	for _, op := range []string{"update_read", "send_ephemeral"} {
		if count(`http_subscription_calls_total\{op="`+op+`"\}`) == 0 {
			t.Errorf("%s never travels over a subscription", op)
		}
	}
}

// refusing returns the URL of a proxy to node that answers one method with an error.
func refusing(t *testing.T, node, method string, status int, code conversation.Code) string {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	transport := catbird.NewTransport()
	t.Cleanup(transport.CloseIdleConnections)
	proxy := &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, method) {
			http.Error(w, `{"error":"`+string(code)+`"}`, status)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestAppSubscribesAtAnotherNodeWhileOneDrains(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := everydayConfig(n.URL, refusing(t, n.URL, "subscribeEvents", http.StatusServiceUnavailable, conversation.Draining))
	cfg.Conversations, cfg.Mix = 2, workload.Mix{workload.OpenApp: 1}
	if r, _ := runOperations(t, cfg, 20); r.Total.Failed != 0 {
		t.Errorf("got the errors %+v", r.Errors)
	}
}

func TestChatWithoutAStoreForFilesFailsAtOnce(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := everydayConfig(refusing(t, n.URL, "createUpload", http.StatusBadRequest, conversation.UploadsDisabled))
	cfg.ObserveAttempt = func(o catbird.Observation) {
		if o.Endpoint == "createConvo" {
			t.Error("the load has created a conversation")
		}
	}
	e, err := workload.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.Run(t.Context()); catbird.NameOf(err) != conversation.UploadsDisabled {
		t.Errorf("got %v, want UploadsDisabled", err)
	}
}
