package webpush

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func postAtOnce(t *testing.T, to *transport, url string, requests int) (failed int64) {
	var running sync.WaitGroup
	var failures atomic.Int64
	for range requests {
		running.Go(func() {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, http.NoBody)
			if err != nil {
				t.Error(err)
				return
			}
			if resp, err := to.RoundTrip(req); err != nil || resp.Body.Close() != nil {
				failures.Add(1)
			}
		})
	}
	running.Wait()
	if len(to.shares) > 0 {
		t.Errorf("%d hosts are left", len(to.shares))
	}
	return failures.Load()
}

func TestABurstOpensFewConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const streams, distance = 100, 100 * time.Millisecond
		service := httptest.NewTestServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-time.After(distance) }))
		service.EnableHTTP2, service.Config.HTTP2 = true, &http.HTTP2Config{MaxConcurrentStreams: streams}
		inMemory := service.Client().Transport.(*http.Transport)
		inMemory.TLSClientConfig.NextProtos = []string{"h2"}
		var opened atomic.Int64
		to := newTransport(nil)
		defer to.CloseIdleConnections()
		for _, pool := range to.pools {
			pool.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
				opened.Add(1)
				<-time.After(2 * distance)
				return inMemory.DialTLSContext(ctx, network, address)
			}
		}
		for range 2 {
			start := time.Now()
			failed := postAtOnce(t, to, "https://example.com/", hostSlots)
			if n := opened.Swap(0); failed > 0 || n < 1 || n > 8 || time.Since(start) > 3*distance {
				t.Errorf("%d pushes took %v and opened %d connections, and %d failed", hostSlots, time.Since(start), n, failed)
			}
			<-time.After(to.pools[0].IdleConnTimeout + time.Second)
		}
	})
}

func TestASlowHostDelaysARequestOnlyBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to, start := newTransport(nil), time.Now()
		to.pools[0].DialContext = func(context.Context, string, string) (net.Conn, error) {
			<-time.After(requestTimeout)
			return nil, errors.New("timed out")
		}
		if failed := postAtOnce(t, to, "https://example.com/", 10); failed != 10 || time.Since(start) != connectPatience+requestTimeout {
			t.Errorf("%d requests failed after %v", failed, time.Since(start))
		}
	})
}
