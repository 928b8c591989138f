package auth

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
)

// fakeHosts is a transport that calls a handler for each host, without a network.
type fakeHosts struct {
	mu       sync.Mutex
	handlers map[string]http.HandlerFunc
	requests map[string]int // by host
}

func newStatusChecker(t *testing.T) (*fakeHosts, *StatusChecker) {
	t.Helper()
	hosts := &fakeHosts{handlers: map[string]http.HandlerFunc{"plc.directory": directoryOf("https://pds.test")}, requests: map[string]int{}}
	s := NewStatusChecker(StatusConfig{Transport: hosts})
	t.Cleanup(s.Close)
	return hosts, s
}

func (h *fakeHosts) RoundTrip(r *http.Request) (*http.Response, error) {
	h.mu.Lock()
	h.requests[r.URL.Host]++
	handler := h.handlers[r.URL.Host]
	h.mu.Unlock()
	if handler == nil {
		return nil, fmt.Errorf("%s is unreachable", r.URL.Host)
	}
	response := httptest.NewRecorder()
	handler(response, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return response.Result(), nil
}

func (h *fakeHosts) set(host string, handler http.HandlerFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.handlers[host] = handler
}

func (h *fakeHosts) wantRequests(t *testing.T, host string, want int) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if got := h.requests[host]; got != want {
		t.Errorf("%s has received %d requests, want %d", host, got, want)
	}
}

// directoryOf returns a directory in which all accounts have this PDS.
func directoryOf(pds string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"id":%q,"service":[{"id":"#atproto_pds","serviceEndpoint":%q}]}`, r.URL.Path[1:], pds)
	}
}

// responding returns a handler with a fixed response, in which DID stands for the requested account.
func responding(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "https://elsewhere.test/")
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, strings.ReplaceAll(body, "DID", r.URL.Query().Get("did")))
	}
}

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

var (
	activePDS      = responding(200, `{"did":"DID","active":true}`)
	deactivatedPDS = responding(200, `{"did":"DID","active":false,"status":"deactivated"}`)
)

// elapse advances the clock of a synctest bubble.
func elapse(d time.Duration) { <-time.After(d) }

func TestStatusResponses(t *testing.T) {
	t.Parallel()
	inactive := func(status string) http.HandlerFunc {
		return responding(200, `{"did":"DID","active":false,"status":"`+status+`"}`)
	}
	for name, test := range map[string]struct {
		directory, pds http.HandlerFunc
		want           string
	}{
		"active":            {pds: activePDS},
		"deactivated":       {pds: deactivatedPDS, want: "deactivated"},
		"taken down":        {pds: inactive("takendown"), want: "taken down"},
		"suspended":         {pds: inactive("suspended"), want: "suspended"},
		"deleted":           {pds: responding(400, `{"error":"RepoNotFound"}`), want: "deleted"},
		"unknown reason":    {pds: inactive("<script>"), want: "inactive"},
		"throttled":         {pds: inactive("throttled")},
		"tombstone":         {directory: responding(410, ""), want: "deleted"},
		"no DID":            {directory: responding(404, ""), want: "deleted"},
		"directory refuses": {directory: responding(403, "")},
		"directory fails":   {directory: responding(500, "")},
		"no PDS":            {directory: directoryOf("")},
		"plain HTTP":        {directory: directoryOf("http://pds.test"), pds: deactivatedPDS},
		"unreachable":       {},
		"no such method":    {pds: responding(404, "Not Found")},
		"server error":      {pds: responding(500, `{"error":"RepoNotFound"}`)},
		"redirect":          {pds: responding(302, "")},
		"empty":             {pds: responding(200, `{"did":"DID"}`)},
		"null":              {pds: responding(200, "null")},
		"wrong type":        {pds: responding(200, `{"did":"DID","active":"false"}`)},
		"other account":     {pds: responding(200, `{"did":"`+bob+`","active":false}`)},
		"too large":         {pds: inactive(strings.Repeat("x", maxDocumentSize))},
	} {
		t.Run(name, func(t *testing.T) {
			hosts, s := newStatusChecker(t)
			hosts.set("pds.test", test.pds)
			if test.directory != nil {
				hosts.set("plc.directory", test.directory)
			}
			err := s.Check(t.Context(), alice+"#phone", 0)
			if (err == nil) != (test.want == "") || err != nil && err.Error() != "AccountInactive: the account is "+test.want {
				t.Errorf("got %v, want %q", err, test.want)
			}
			hosts.wantRequests(t, "elsewhere.test", 0)
		})
	}
}

func TestStatusFollowsTheAccount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hosts, s := newStatusChecker(t)
		check := func(want conversation.Code) {
			t.Helper()
			wantCode(t, s.Check(t.Context(), alice, time.Minute), want)
		}
		hosts.set("pds.test", activePDS)
		check("")
		hosts.set("pds.test", deactivatedPDS)
		check("")
		hosts.wantRequests(t, "pds.test", 1)
		elapse(time.Minute)
		check(conversation.AccountInactive)
		hosts.set("pds.test", activePDS)
		check("")

		hosts.set("pds.test", deactivatedPDS) // after a move
		hosts.set("new.test", activePDS)
		hosts.set("plc.directory", directoryOf("https://new.test"))
		wantCode(t, s.Check(t.Context(), alice, 0), "")
		hosts.wantRequests(t, "new.test", 1)
	})
}

func TestSlowPDS(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hosts, s := newStatusChecker(t)
		check := func(want conversation.Code, wait time.Duration) {
			t.Helper()
			start := time.Now()
			wantCode(t, s.Check(t.Context(), alice, 0), want)
			if got := time.Since(start); got != wait {
				t.Errorf("waited for %v, want %v", got, wait)
			}
			elapse(10 * time.Second)
		}
		hosts.set("pds.test", hanging)
		check("", 2*time.Second)
		check("", 0)
		hosts.set("pds.test", func(w http.ResponseWriter, r *http.Request) {
			elapse(3 * time.Second)
			deactivatedPDS(w, r)
		})
		check("", 0)
		check(conversation.AccountInactive, 2*time.Second) // the late response counts
	})
}

func numberedDIDs(n int) []string {
	dids := make([]string, n)
	for i := range dids {
		dids[i] = fmt.Sprintf("did:plc:%022d%c%c", 0, 'a'+i/26, 'a'+i%26)
		dids[i] = strings.ReplaceAll(dids[i], "0", "a")
	}
	return dids
}

func TestStatusLookupsAreLimited(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		hosts, s := newStatusChecker(t)
		hosts.set("pds.test", deactivatedPDS)
		for range 5 * accountLookupBurst {
			wantCode(t, s.Check(t.Context(), alice, 0), conversation.AccountInactive)
		}
		hosts.wantRequests(t, "pds.test", accountLookupBurst)
		dids := numberedDIDs(600)
		if got := s.Inactive(t.Context(), alice, slices.Concat(dids[:100], []string{"did:key:z6Mk"})); !slices.Equal(got, dids[:100]) {
			t.Errorf("got %d inactive accounts, want 100", len(got))
		}

		hosts.set("plc.directory", directoryOf("https://slow.test"))
		hosts.set("slow.test", hanging)
		var callers sync.WaitGroup
		for _, did := range dids[100:200] {
			callers.Go(func() { wantCode(t, s.Check(t.Context(), did, 0), "") })
		}
		callers.Wait()
		hosts.wantRequests(t, "slow.test", maxLookupsPerPDS)

		hosts.set("plc.directory", hanging)
		hosts.requests["plc.directory"] = 0
		start := time.Now()
		for part := range slices.Chunk(dids[200:], 100) {
			callers.Go(func() { s.Inactive(t.Context(), alice, part) })
		}
		callers.Wait()
		hosts.wantRequests(t, "plc.directory", maxLookupsPerInviter)
		if got := time.Since(start); got != 2*time.Second {
			t.Errorf("invitations waited for %v", got)
		}
	})
}

func TestStatusOfPrivatePDS(t *testing.T) {
	t.Parallel()
	var connections atomic.Int32
	pds := httptest.NewUnstartedServer(deactivatedPDS)
	pds.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	pds.Start()
	defer pds.Close()
	check := func(url string, allow bool) error {
		directory := httptest.NewServer(directoryOf(url))
		defer directory.Close()
		s := NewStatusChecker(StatusConfig{PLCURL: directory.URL, AllowPrivatePDS: allow, Wait: time.Minute})
		defer s.Close()
		return s.Check(t.Context(), alice, 0)
	}
	wantCode(t, check(pds.URL, false), "")
	wantCode(t, check("https://"+pds.Listener.Addr().String(), false), "")
	if n := connections.Load(); n != 0 {
		t.Errorf("the private PDS has received %d connections", n)
	}
	wantCode(t, check(pds.URL, true), conversation.AccountInactive)
}
