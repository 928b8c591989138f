package auth

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
)

func TestWaitingTokensShareStatements(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, b, store, _ := newTokenNodes(t)
		const waiting, statementTime = 10 * tokensPerLookup, time.Second
		store.wait = func(context.Context) { <-time.After(statementTime) }
		began := time.Now()
		var requests sync.WaitGroup
		for i := range maxAccessTokenLookups + waiting {
			want := []string{alice, bob, ""}[i%3]
			token := strings.Repeat("x", accessTokenLength)
			if want != "" {
				token = createToken(t, a, want)
			}
			requests.Go(func() { wantCaller(t, b, token, want) })
			synctest.Wait()
		}
		requests.Wait()
		if want := maxAccessTokenLookups + waiting/tokensPerLookup; store.lookups != want || time.Since(began) != 2*statementTime {
			t.Errorf("%d statements in %v, want %d in %v", store.lookups, time.Since(began), want, 2*statementTime)
		}
	})
}

func TestASharedLookupOutlivesItsFirstRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, disconnect := context.WithCancel(t.Context())
		l := sharedLookups{slots: make(chan struct{}, 1), find: func(ctx context.Context, _ []tokenHash) (map[tokenHash]Caller, error) {
			disconnect()
			return map[tokenHash]Caller{{2}: {DID: bob}}, ctx.Err()
		}}
		l.slots <- struct{}{}
		_, err := l.lookUp(t.Context(), tokenHash{})
		wantCode(t, err, conversation.Unavailable) // no slot has become free
		var requests sync.WaitGroup
		requests.Go(func() { _, _ = l.lookUp(ctx, tokenHash{1}) })
		synctest.Wait()
		requests.Go(func() {
			if caller, err := l.lookUp(t.Context(), tokenHash{2}); err != nil || caller.DID != bob {
				t.Errorf("got %v, %v; want %s", caller, err, bob)
			}
		})
		synctest.Wait()
		<-l.slots
		requests.Wait()
	})
}
