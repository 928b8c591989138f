package admin

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"catbird/cluster/transport"
)

// clusterSecrets are the secrets of the nodes in these tests.
var clusterSecrets = [][]byte{bytes.Repeat([]byte("s"), 32)}

func operatorConfig(t *testing.T) ClientConfig {
	t.Helper()
	credentials, err := transport.OperatorCredentials(clusterSecrets)
	if err != nil {
		t.Fatal(err)
	}
	return ClientConfig{Credentials: credentials}
}

// startNode serves h on the internal port of a node named a.
func startNode(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	credentials, err := transport.NodeCredentials(clusterSecrets, "a")
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(h)
	s.TLS = credentials.ServerConfig()
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func serve(t *testing.T, h http.HandlerFunc) *Client {
	t.Helper()
	c, err := NewClient(operatorConfig(t), "a", startNode(t, h).URL+"/")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestClientRequests(t *testing.T) {
	on, percent := true, 5
	for _, test := range []struct {
		name   string
		call   func(ctx context.Context, c *Client) error
		method string
		uri    string
		body   string
	}{
		{"flags", func(ctx context.Context, c *Client) error { _, err := c.Flags(ctx); return err }, "GET", "/flags", ""},
		{"set both", func(ctx context.Context, c *Client) error {
			_, err := c.SetFlags(ctx, &on, &percent)
			return err
		}, "PUT", "/flags", `{"actorSystem":true,"rolloutPercent":5}`},
		{"set one", func(ctx context.Context, c *Client) error {
			_, err := c.SetFlags(ctx, nil, &percent)
			return err
		}, "PUT", "/flags", `{"rolloutPercent":5}`},
		{"actors", func(ctx context.Context, c *Client) error {
			_, err := c.Actors(ctx, 7, "a&b")
			return err
		}, "GET", "/actors?cursor=a%26b&limit=7", ""},
		{"conversation", func(ctx context.Context, c *Client) error {
			_, err := c.Conversation(ctx, "a/b")
			return err
		}, "GET", "/conversations/a%2Fb", ""},
		{"integrity", func(ctx context.Context, c *Client) error {
			_, err := c.Integrity(ctx, "7d")
			return err
		}, "GET", "/integrity?since=7d", ""},
		{"node", func(ctx context.Context, c *Client) error { _, err := c.Node(ctx); return err }, "GET", "/node", ""},
		{"cluster", func(ctx context.Context, c *Client) error { _, err := c.Cluster(ctx); return err }, "GET", "/cluster", ""},
		{"owner", func(ctx context.Context, c *Client) error {
			_, err := c.Owner(ctx, "a&b")
			return err
		}, "GET", "/cluster/owner?convoId=a%26b", ""},
		{"drain", func(ctx context.Context, c *Client) error { _, err := c.Drain(ctx); return err }, "POST", "/drain", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := serve(t, func(w http.ResponseWriter, r *http.Request) {
				var body bytes.Buffer
				_, _ = body.ReadFrom(r.Body)
				if r.Method != test.method || r.RequestURI != test.uri || body.String() != test.body {
					t.Errorf("sent %s %s %s, want %s %s %s", r.Method, r.RequestURI, body.String(), test.method, test.uri, test.body)
				}
				_, _ = w.Write([]byte("{}"))
			})
			if err := test.call(context.Background(), c); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestClientErrors(t *testing.T) {
	ctx := context.Background()
	c := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(`{"error":"ConvoNotFound","message":"there is none"}`))
	})
	_, err := c.Conversation(ctx, "ab")
	var e *Error
	if !errors.As(err, &e) || e.Status != 404 || e.Code != "ConvoNotFound" || e.Error() != "ConvoNotFound: there is none" {
		t.Errorf("err = %v, want ConvoNotFound with status 404", err)
	}
	c = serve(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html>", http.StatusBadGateway) })
	if _, err = c.Flags(ctx); err == nil || !strings.Contains(err.Error(), "502") {
		t.Errorf("response from a proxy: got %v, want status 502", err)
	}
	c = serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("nonsense")) })
	if _, err = c.Flags(ctx); err == nil {
		t.Error("an invalid response was accepted")
	}
	if c, err = NewClient(operatorConfig(t), "", "https://127.0.0.1:1"); err != nil {
		t.Fatal(err)
	}
	if _, err = c.Flags(ctx); err == nil || !strings.Contains(err.Error(), "cannot be reached") {
		t.Errorf("a stopped node: got %v, want an UnreachableError", err)
	}
	for _, base := range []string{"", "127.0.0.1:8081", "http://h:8081", "https://"} {
		if _, err := NewClient(operatorConfig(t), "", base); err == nil {
			t.Errorf("%q was accepted as a URL", base)
		}
	}
}

func TestFirstReachable(t *testing.T) {
	nodeWithStatus := func(status int) string {
		return startNode(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })).URL
	}
	const stopped = "https://127.0.0.1:1"
	healthy, unauthorized := nodeWithStatus(http.StatusOK), nodeWithStatus(http.StatusUnauthorized)
	for _, test := range []struct {
		name   string
		bases  []string
		want   string
		reason string
	}{
		{"a single node is not contacted", []string{stopped}, stopped, ""},
		{"the first", []string{healthy, unauthorized}, healthy, ""},
		{"the first that responds", []string{stopped, " " + healthy + " ", unauthorized}, healthy, ""},
		{"an error is a response", []string{stopped, unauthorized, healthy}, unauthorized, ""},
		{"none", []string{stopped, stopped}, "", "no node responds: the node at " + stopped + " cannot be reached: connection refused; the node at"},
		{"nothing", []string{"", " "}, "", "no node was given"},
		{"an invalid URL is an error", []string{healthy, "nonsense"}, "", "https://host:8081"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, err := FirstReachable(t.Context(), operatorConfig(t), test.bases)
			if test.want != "" && (err != nil || c.BaseURL() != test.want) {
				t.Errorf("got %v, %v, want %s", c, err, test.want)
			}
			if test.want == "" && (err == nil || !strings.Contains(err.Error(), test.reason) || strings.Contains(err.Error(), "\n")) {
				t.Errorf("err = %v, want %q", err, test.reason)
			}
		})
	}
}

func TestUnreachable(t *testing.T) {
	release := make(chan struct{})
	hanging := startNode(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-release }))
	defer close(release)
	truncating := startNode(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = w.Write([]byte("{"))
	}))
	canceled, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("interrupted"))
	for _, test := range []struct {
		name, base string
		ctx        context.Context
		limit      time.Duration
		want       string
	}{
		{"hangs", hanging.URL, t.Context(), 20 * time.Millisecond, "no response in time"},
		{"truncated response", truncating.URL, t.Context(), 0, "unexpected EOF"},
		{"nothing listening", "https://127.0.0.1:1", t.Context(), 0, "connection refused"},
		{"no such host", "https://nowhere.invalid:1", t.Context(), 0, "nowhere.invalid"},
		{"canceled", hanging.URL, canceled, 0, "interrupted"},
	} {
		t.Run(test.name, func(t *testing.T) {
			cfg := operatorConfig(t)
			cfg.Timeout = test.limit
			c, err := NewClient(cfg, "", test.base)
			if err != nil {
				t.Fatal(err)
			}
			_, err = c.Node(test.ctx)
			var unreachable *UnreachableError
			if !errors.As(err, &unreachable) || unreachable.Base != test.base || !strings.Contains(err.Error(), test.want) || strings.Count(err.Error(), test.base) != 1 {
				t.Errorf("err = %v, want %q", err, test.want)
			}
		})
	}
}

func TestForNodeVerifiesTheNodeName(t *testing.T) {
	s := startNode(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"name":"a"}`)) }))
	first, err := NewClient(operatorConfig(t), "", "https://b:8081")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a": "", "c": `reached node "a" instead of "c"`} {
		c, err := first.ForNode(name, strings.TrimPrefix(s.URL, "https://"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Node(t.Context()); want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("node %s: %v, want %q", name, err, want)
		}
	}
	if _, err := first.ForNode("a", ""); err == nil {
		t.Error("an empty address was accepted")
	}
}
