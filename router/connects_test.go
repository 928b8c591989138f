package router

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func TestConnectsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const maxWaiting = 10 * connectTurns
		c := newConnects(2 * maxWaiting)
		var served, refused atomic.Int64
		var requests sync.WaitGroup
		finish := make(chan struct{})
		for range connectTurns + maxWaiting + 7 {
			requests.Go(func() {
				end, err := c.await(t.Context())
				if errors.Is(err, errConnecting) {
					refused.Add(1)
					return
				}
				served.Add(1)
				<-finish
				end()
			})
		}
		want := func(when string, wantServed, wantRefused int64) {
			t.Helper()
			if synctest.Wait(); served.Load() != wantServed || refused.Load() != wantRefused {
				t.Errorf("%s: %d served and %d refused, want %d and %d", when, served.Load(), refused.Load(), wantServed, wantRefused)
			}
		}
		want("at first", connectTurns, 7)
		finish <- struct{}{}
		want("after one has ended", connectTurns+1, 7)
		<-time.After(turnTime)
		want("after the others were slow", 2*connectTurns+1, 7)
		<-time.After(maxTurnWait - turnTime)
		if synctest.Wait(); c.waiting.Load() != 0 || refused.Load() == 7 {
			t.Errorf("%d are waiting and %d were refused after %v", c.waiting.Load(), refused.Load(), maxTurnWait)
		}
		close(finish)
		if requests.Wait(); len(c.turns) != 0 {
			t.Errorf("%d turns are still in use", len(c.turns))
		}
	})
}

func TestConnectsThatWouldWaitLongAreRefusedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newConnects(1 << 20)
		// burst returns how many of its requests are refused. Each of the others keeps its turn for the time turn.
		burst := func(size int, turn time.Duration) int64 {
			var refused atomic.Int64
			var requests sync.WaitGroup
			start := time.Now()
			for range size {
				requests.Go(func() {
					if end, err := c.await(t.Context()); err == nil {
						<-time.After(turn)
						end()
					} else if refused.Add(1); time.Since(start) > 0 {
						t.Errorf("a request was refused after %v", time.Since(start))
					}
				})
			}
			requests.Wait()
			return refused.Load()
		}
		burst(4*connectTurns, turnTime/2)
		if refused := burst(1000, turnTime/2); refused < 800 {
			t.Errorf("%d of 1000 slow requests were refused", refused)
		}
		for range 4 {
			burst(connectTurns, time.Millisecond)
		}
		if refused := burst(1000, time.Millisecond); refused > 0 {
			t.Errorf("%d of 1000 quick requests were refused", refused)
		}
	})
}

// slowTokenStore is a store that cannot look up access tokens in time.
type slowTokenStore struct{ noAccessTokens }

func (slowTokenStore) FindAccessTokens(context.Context, [][]byte) ([]persistence.ValidToken, error) {
	return nil, persistence.ErrUnavailable
}

// Many clients can share an address. Their tokens must work as soon as the database responds again.
func TestFailedLookupsDoNotCountAgainstTheAddress(t *testing.T) {
	e := newEnv(t, func(c *Config) { c.Verifier, c.RateLimit, c.RateBurst = newVerifier(t, slowTokenStore{}), 0.001, 1 })
	for range 3 {
		r := newRequest(http.MethodGet, "/xrpc/"+Prefix+"getConvos", "")
		r.Header.Set("Authorization", "Bearer "+strings.Repeat("x", 32))
		e.serve(r).want(t, conversation.Unavailable)
	}
}
