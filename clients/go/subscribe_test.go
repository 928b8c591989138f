package catbird

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"
)

// returnTimes connects many subscribers to a server that sends frames and then closes the connection. It returns how
// long each subscriber took to connect a second time.
func returnTimes(t *testing.T, frames ...string) []time.Duration {
	b := &balancer{accepted: make(chan net.Conn)}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "subscribeEvents") {
			_, _ = w.Write([]byte(`{"conversations":[]}`)) // the client may be gone
		} else if ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil); err == nil {
			for _, frame := range frames {
				_ = ws.WriteMessage(websocket.TextMessage, []byte(`{"payload":`+frame+`}`))
			}
			_ = ws.Close()
		}
	})}
	go func() { _ = server.Serve(b) }() // it always returns an error
	defer func() { _ = server.Close() }()
	transport := &http.Transport{DialContext: b.dial, DisableKeepAlives: true}
	c, err := New(Config{BaseURLs: []string{nodeA}, Token: HS256([]byte("secret"), ""), ServiceTokens: true, HTTP: &http.Client{Transport: transport}})
	if err != nil {
		t.Fatal(err)
	}
	began, times := time.Now(), make([]time.Duration, 100)
	var subscribers sync.WaitGroup
	for i := range times {
		subscribers.Go(func() {
			connects := 0
			_ = c.As("did:plc:alice").Subscribe(t.Context(), nil, func(e Event) error { // returns the handler's error
				if e.Kind == EventReady {
					connects++
				}
				if connects < 2 {
					return nil
				}
				times[i] = time.Since(began)
				return context.Canceled
			})
		})
	}
	subscribers.Wait()
	return times
}

func TestSubscribersSpreadTheirReturn(t *testing.T) {
	for name, test := range map[string]struct {
		frames []string
		over   time.Duration
	}{
		"few subscriptions":  {[]string{`{"$type":"#ready"}`}, time.Second},
		"many subscriptions": {[]string{`{"$type":"#ready","spreadMs":9000}`}, 10 * time.Second},
		"too long":           {[]string{`{"$type":"#ready","spreadMs":9000000000000000000}`}, time.Second + maxReconnectWait},
		"negative":           {[]string{`{"$type":"#ready","spreadMs":-9000}`}, time.Second},
		"requested":          {[]string{`{"$type":"#ready","spreadMs":9000}`, `{"$type":"#reconnect"}`}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				early := 0
				for _, d := range returnTimes(t, test.frames...) {
					if d > test.over {
						t.Fatalf("a subscriber has returned after %v, want at most %v", d, test.over)
					} else if d < test.over/2 {
						early++
					}
				}
				if test.over > 0 && (early < 20 || early > 80) {
					t.Errorf("%d of 100 subscribers have returned in the first half of %v", early, test.over)
				}
			})
		})
	}
}
