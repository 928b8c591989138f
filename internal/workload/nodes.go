package workload

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"catbird/internal/ctxwait"
)

const (
	probeInterval = time.Second
	probeTimeout  = 2 * time.Second
)

// readyNodes finds the URL of a node by its name, for Config.FollowOwner. Like a load balancer, it
// probes the nodes and leaves out those that are not ready.
type readyNodes struct {
	http   *http.Client
	urls   []string
	byName atomic.Pointer[map[string]string]
}

// url returns the base URL of a node, or "" if the node is unknown or not ready.
func (n *readyNodes) url(name string) string {
	if byName := n.byName.Load(); byName != nil {
		return (*byName)[name]
	}
	return ""
}

// watch probes the nodes once, and then in the background until stop is called.
func (n *readyNodes) watch(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	n.probe(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctxwait.Sleep(ctx, probeInterval) {
			n.probe(ctx)
		}
	})
	return func() {
		cancel()
		wg.Wait()
		n.byName.Store(nil)
	}
}

func (n *readyNodes) probe(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	byName := map[string]string{}
	for _, url := range n.urls {
		url = strings.TrimRight(url, "/")
		wg.Go(func() {
			var health struct {
				Node string `json:"node"`
			}
			if n.get(ctx, url+"/health", &health) && n.get(ctx, url+"/health/ready", new(struct{})) {
				mu.Lock()
				defer mu.Unlock()
				byName[health.Node] = url
			}
		})
	}
	wg.Wait()
	n.byName.Store(&byName)
}

// get decodes the JSON at url into out, and reports whether that succeeded.
func (n *readyNodes) get(ctx context.Context, url string, out any) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return false
	}
	resp, err := n.http.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxHealthBytes))
	return err == nil && resp.StatusCode == http.StatusOK && json.Unmarshal(body, out) == nil
}
