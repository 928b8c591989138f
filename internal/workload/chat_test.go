package workload_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
)

func TestChat(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	cfg := fullMixConfig(n.URL)
	cfg.Chat, cfg.DIDs, cfg.Clients = true, workload.SimulatedAccounts(cfg.Conversations, cfg.Members), 2
	cfg.Mix = workload.Mix{workload.SendMessage: 12, workload.Commit: 1, workload.AddMembers: 1, workload.LeaveConvo: 1}
	var uploads atomic.Int64
	cfg.ObserveAttempt = func(o catbird.Observation) {
		if o.Endpoint == "createUpload" && o.Err == nil {
			uploads.Add(1)
		}
	}
	r, _ := runOperations(t, cfg, 500)
	if !r.OK() || r.Total.Failed != 0 {
		t.Fatalf("verification: %+v, errors: %+v", r.Verification, r.Errors)
	}
	ok := map[workload.Op]int64{}
	for _, o := range r.Operations {
		if ok[o.Op] = o.OK; o.OK == 0 {
			t.Errorf("%s has never succeeded", o.Op)
		}
	}
	if marks := ok[workload.UpdateRead]; marks < 2*ok[workload.SendMessage] || r.Delivery.Count < marks || r.Delivery.P50 <= 0 || uploads.Load() == 0 {
		t.Errorf("got %v, %+v and %d uploads; want several deliveries and marks for each message, and an upload", ok, r.Delivery, uploads.Load())
	}
}

// A node that acknowledges read marks without storing them is detected.
func TestLostMarksAreDetected(t *testing.T) {
	target, err := url.Parse(harness.Start(t, harness.SQLite(t), harness.Actors(true)).URL)
	if err != nil {
		t.Fatal(err)
	}
	transport := catbird.NewTransport()
	defer transport.CloseIdleConnections()
	proxy := &httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	forgetful := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "updateRead") {
			_, _ = w.Write([]byte("{}")) // the client reports a failure
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	defer forgetful.Close()
	for node, lost := range map[string]bool{target.String(): false, forgetful.URL: true} {
		cfg := fullMixConfig(node)
		cfg.Conversations, cfg.Clients, cfg.Mix = 1, 2, workload.Mix{workload.SendMessage: 2, workload.UpdateRead: 1}
		r, _ := runOperations(t, cfg, 40)
		if v := r.Verification; !v.Complete || r.OK() == lost || (v.Counts[workload.WrongUnread] > 0) != lost {
			t.Errorf("with lost marks: %v; got %+v", lost, v)
		}
	}
}
