package webpush

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"catbird/persistence"
)

func notLoopback(a netip.Addr) bool { return !a.Unmap().IsLoopback() }

// listen starts a push service, and counts its connections.
func listen(t *testing.T, h http.Handler) (port string, connections *atomic.Int64) {
	connections = new(atomic.Int64)
	s := httptest.NewUnstartedServer(h)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	s.Start()
	t.Cleanup(s.Close)
	return s.URL[strings.LastIndex(s.URL, ":"):], connections
}

func TestOnlyAllowedHostsAreReachedOnLoopback(t *testing.T) {
	private, connections := listen(t, http.NotFoundHandler())
	allowed, _ := listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/redirect" {
			http.Redirect(w, r, "http://127.0.0.1"+private, http.StatusTemporaryRedirect)
		}
	}))
	w := newWorld(t, Guard{IsPublic: notLoopback, AllowedHosts: []string{"127.0.0.1" + allowed}})
	for _, origin := range []string{"https://localhost", "https://127.0.0.1", "https://[::ffff:127.0.0.1]", "http://127.0.0.1", "http://localhost"} {
		w.notify(origin+private, "aa")
	}
	w.notify("http://127.0.0.1"+allowed+"/redirect", "aa")
	w.notify("http://127.0.0.1"+allowed+"/push", "aa")
	w.stopWithin(time.Minute)
	w.expect(forbidden, 5)
	w.expect(refused, 1)
	w.expect(sent, 1)
	if n := connections.Load(); n > 0 {
		t.Errorf("the private service had %d connections", n)
	}
}

func TestSubscriptionsAreChecked(t *testing.T) {
	w := newWorld(t, Guard{IsPublic: notLoopback, AllowedHosts: []string{"NTFY", "[::1]"}})
	defer w.stopWithin(time.Second)
	type subscription = persistence.PushSubscription
	for _, c := range []struct {
		change func(*subscription)
		want   string
	}{
		{func(*subscription) {}, ""},
		{func(s *subscription) { s.Endpoint = "http://ntfy:8080/up?up=1" }, ""},
		{func(s *subscription) { s.Endpoint = "http://[::1]/" }, ""},
		{func(s *subscription) { s.Endpoint = "http://ntfy.example/secret" }, "endpoint: must begin with https://"},
		{func(s *subscription) { s.Endpoint = "ftp://ntfy/secret" }, "endpoint: must begin with https://"},
		{func(s *subscription) { s.Endpoint = "https:///secret" }, "endpoint: must begin with https://"},
		{func(s *subscription) { s.Endpoint = "https://127.0.0.1/secret" }, "endpoint: must be a public address"},
		{func(s *subscription) { s.Endpoint = "https://ntfy@push.example/secret" }, "endpoint: must not have a user"},
		{func(s *subscription) { s.Endpoint += "\x00" }, "endpoint: is not a URL"},
		{func(s *subscription) { s.Endpoint += strings.Repeat("a", 2048) }, "endpoint: more than"},
		{func(s *subscription) { s.P256DH = append([]byte{4}, make([]byte, 64)...) }, "p256dh:"},
		{func(s *subscription) { s.Auth = s.Auth[1:] }, "auth:"},
		{func(s *subscription) { s.URL = "javascript:alert(1)" }, "url:"},
		{func(s *subscription) { s.URL += strings.Repeat("a", 256) }, "url: more than"},
	} {
		s := subscription{Endpoint: endpoint, P256DH: deviceKey, Auth: deviceAuth, URL: "https://chat.example/#/{convoId}"}
		c.change(&s)
		err := w.check(&s)
		if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%.60q, %.60q: got %v, want %q", s.Endpoint, s.URL, err, c.want)
		}
	}
}
