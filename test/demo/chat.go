package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"sync"
	"time"

	"catbird/persistence/blob"
	"catbird/test/harness"
)

// chatServer serves the web chat: the page, the client API through the load balancer, tokens for
// any account, and the controls of the nodes.
type chatServer struct {
	cluster *cluster
	run     string     // identifies the database, so that the page does not use the keys of an earlier run
	control sync.Mutex // held while a node starts or stops
}

// serveChat serves the web chat on the loopback interface until ctx is canceled.
func serveChat(ctx context.Context, c *cluster, f *flags, out io.Writer) error {
	l, err := net.Listen("tcp", "127.0.0.1:"+choosePort("127.0.0.1", f.ChatPort, 0, out))
	if err != nil {
		return fmt.Errorf("listening for the web chat: %w", err)
	}
	s := &chatServer{cluster: c, run: rand.Text()}
	server := &http.Server{
		Handler: localOnly(s.routes(ctx, f)), ReadHeaderTimeout: 10 * time.Second,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })() // Serve returns the error
	fmt.Fprintf(out, "Open http://%s in your browser. Press Ctrl-C to stop.\n", l.Addr())
	err = server.Serve(l)
	s.control.Lock() // no node may start while the caller closes the cluster
	return fmt.Errorf("serving the web chat: %w", err)
}

func (s *chatServer) routes(ctx context.Context, f *flags) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir(f.Chat)))
	nodes := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme = "http" },
		Transport: s.cluster.Balancer,
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	}
	mux.Handle("/xrpc/", nodes)
	mux.Handle(blob.PathPrefix, nodes)
	mux.HandleFunc("POST /dev/token", s.token)
	mux.HandleFunc("GET /dev/cluster", s.status)
	mux.HandleFunc("POST /dev/nodes/{node}/{action}", func(w http.ResponseWriter, r *http.Request) {
		if err := s.controlNode(ctx, r.PathValue("node"), r.PathValue("action")); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
		}
	})
	if f.TestControls {
		(&databaseControls{chatServer: s, dir: f.Data}).register(ctx, mux)
	}
	return mux
}

// localOnly rejects requests from other websites. Checking the host prevents DNS rebinding.
func localOnly(next http.Handler) http.Handler {
	return http.NewCrossOriginProtection().Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host, _, _ := net.SplitHostPort(r.Host); host != "127.0.0.1" && host != "localhost" {
			http.Error(w, "use 127.0.0.1 or localhost", http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Security-Policy", "frame-ancestors 'none'") // the page has the rest of its policy
		w.Header().Set("Cache-Control", "no-cache")
		next.ServeHTTP(w, r)
	}))
}

func (s *chatServer) token(w http.ResponseWriter, r *http.Request) {
	token, err := harness.Token(s.cluster.tokenKey, r.URL.Query().Get("did"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, token)
}

// status reports which nodes are running, and which one owns the conversation in the query.
func (s *chatServer) status(w http.ResponseWriter, r *http.Request) {
	type node struct {
		Name    string `json:"name"`
		Running bool   `json:"running"`
		Owner   bool   `json:"owner"`
	}
	running, owner := s.cluster.Names(), ""
	if convo := r.URL.Query().Get("convo"); convo != "" && len(running) > 0 {
		// The lookup fails while that node stops. The page retries.
		if o, err := s.cluster.Admin(running[0]).Owner(r.Context(), convo); err == nil && o.Claim != nil {
			owner = o.Claim.Node
		}
	}
	var nodes []node
	for _, name := range s.cluster.names {
		nodes = append(nodes, node{name, slices.Contains(running, name), name == owner})
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"run": s.run, "nodes": nodes}) // the page may be closed
}

// controlNode stops, kills or starts a node, and waits until that is done.
func (s *chatServer) controlNode(ctx context.Context, node, action string) (err error) {
	if !slices.Contains(s.cluster.names, node) {
		return fmt.Errorf("unknown node %q", node)
	}
	s.control.Lock()
	defer s.control.Unlock()
	switch action {
	case "stop":
		_, err = s.cluster.Stop(ctx, node)
	case "kill":
		_, err = s.cluster.Kill(node)
	case "start":
		err = s.cluster.start(ctx, node)
	default:
		err = fmt.Errorf("unknown action %q", action)
	}
	return err
}
