package catbird

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
)

// sessionServer creates sessions and accepts only their access tokens for other requests. It
// responds after 10 ms.
type sessionServer struct {
	mu       sync.Mutex
	created  int
	valid    map[string]bool // access tokens
	requests []string        // endpoints with their tokens
	refuse   []response      // responses to the next createSession requests
}

func (s *sessionServer) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(10 * time.Millisecond):
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	endpoint := strings.TrimPrefix(r.URL.Path, "/xrpc/"+Prefix)
	token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
	s.requests = append(s.requests, endpoint+" "+token)
	switch {
	case endpoint == "createSession" && len(s.refuse) > 0:
		refuse := s.refuse[0]
		s.refuse = s.refuse[1:]
		return refuse(r)
	case endpoint == "createSession":
		s.created++
		access := "access-" + strconv.Itoa(s.created)
		s.valid[access] = true
		return respondWith(200, fmt.Sprintf(`{"accessToken":%q,"expiresAt":%q}`, access, time.Now().Add(time.Hour).Format(time.RFC3339)))(r)
	case !s.valid[token]:
		return apiError(401, conversation.ExpiredToken)(r)
	case endpoint == "deleteSession":
		delete(s.valid, token)
	}
	return success(r)
}

func newSessionCaller(t *testing.T) (*Caller, *sessionServer) {
	t.Helper()
	s := &sessionServer{valid: map[string]bool{}}
	c, err := New(Config{
		BaseURLs: []string{nodeA}, HTTP: &http.Client{Transport: s},
		Token: func(did, nsid string) (string, error) { return "service", nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	return c.As("did:plc:alice"), s
}

func (s *sessionServer) want(t *testing.T, requests ...string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.requests, requests) {
		t.Errorf("requests %q, want %q", s.requests, requests)
	}
	s.requests = nil
}

func mustGetEpoch(t *testing.T, a *Caller) {
	t.Helper()
	if err := getEpoch(t.Context(), a); err != nil {
		t.Error(err)
	}
}

func TestConcurrentRequestsShareOneSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newSessionCaller(t)
		shortCtx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := getEpoch(shortCtx, a); !errors.Is(err, context.DeadlineExceeded) { // times out while creating the session
			t.Errorf("err = %v, want DeadlineExceeded", err)
		}
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() { mustGetEpoch(t, a) })
		}
		wg.Wait()
		mustGetEpoch(t, a.c.As("did:plc:bob"))
		if s.created != 2 {
			t.Errorf("%d sessions for 2 callers, want 2", s.created)
		}
	})
}

func TestSessionsAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newSessionCaller(t)
		mustGetEpoch(t, a)
		time.Sleep(54 * time.Minute)
		mustGetEpoch(t, a)
		s.want(t, "createSession service", "getEpoch access-1", "getEpoch access-1")
		time.Sleep(time.Minute) // 5 minutes before the session expires
		mustGetEpoch(t, a)
		s.want(t, "createSession service", "getEpoch access-2")

		s.valid = map[string]bool{}
		if err := leaveWithoutKey(t.Context(), a); err != nil { // refused, and therefore safe to repeat
			t.Error(err)
		}
		s.want(t, "leaveConvo access-2", "createSession service", "leaveConvo access-3")
	})
}

func TestSessionsThatCannotBeCreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newSessionCaller(t)
		s.refuse = []response{apiError(503, conversation.Draining), connectionLost, apiError(504, conversation.OutcomeUnknown)}
		if err := leaveWithoutKey(t.Context(), a); err != nil {
			t.Error(err)
		}
		s.want(t, "createSession service", "createSession service", "createSession service", "createSession service", "leaveConvo access-1")

		b := a.c.As("did:plc:bob")
		s.refuse = []response{apiError(401, conversation.InvalidToken), connectionLost}
		if err := leaveWithoutKey(t.Context(), b); NameOf(err) != conversation.InvalidToken || OutcomeUnknown(err) {
			t.Errorf("err = %v, want InvalidToken and a known outcome", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 11*time.Millisecond)
		defer cancel()
		if err := leaveWithoutKey(ctx, b); !errors.Is(err, io.ErrUnexpectedEOF) || OutcomeUnknown(err) {
			t.Errorf("error %v, want a lost connection and a known outcome", err)
		}
	})
}

func TestDeleteSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newSessionCaller(t)
		end := func() {
			t.Helper()
			if err := a.DeleteSession(t.Context()); err != nil {
				t.Error(err)
			}
		}
		end() // there is none
		mustGetEpoch(t, a)
		end()
		s.want(t, "createSession service", "getEpoch access-1", "deleteSession access-1")
		mustGetEpoch(t, a)
		s.valid = map[string]bool{}
		end() // the server has ended it already
		s.want(t, "createSession service", "getEpoch access-2", "deleteSession access-2")
	})
}

func TestSessionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := newSessionCaller(t)
		for i := range maxSessions {
			a.c.sessions[strconv.Itoa(i)] = &session{}
		}
		mustGetEpoch(t, a)
		if n := len(a.c.sessions); n != maxSessions {
			t.Errorf("%d sessions, want %d", n, maxSessions)
		}
	})
}

// Subscribe returns an error if the token is invalid, instead of waiting forever for events.
func TestSubscribeReturnsRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, s := newSessionCaller(t)
		s.refuse = []response{apiError(401, conversation.InvalidToken), apiError(503, conversation.Draining), apiError(401, conversation.InvalidToken), apiError(401, conversation.InvalidToken)}
		err := a.Subscribe(t.Context(), nil, func(Event) error { return nil })
		if !isUnauthorized(err) || len(s.refuse) > 0 {
			t.Errorf("err = %v with %d refusals left, want 401 with none left", err, len(s.refuse))
		}
	})
}

func TestRevokedTokensAreRetriedForAFewSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for refusals, want := range map[int]conversation.Code{5: "", 6: conversation.ExpiredToken} {
			a, s := newSessionCaller(t)
			s.refuse = slices.Repeat([]response{apiError(401, conversation.ExpiredToken)}, refusals)
			if err := getEpoch(t.Context(), a); NameOf(err) != want {
				t.Errorf("after %d refusals: got %v, want %q", refusals, err, want)
			}
		}
	})
}
