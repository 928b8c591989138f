package redis

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"catbird/conversation"
)

func TestUsedTokens(t *testing.T) {
	t.Parallel()
	server := miniredis.RunT(t)
	client := newClient(t, "redis://"+server.Addr())
	one, other := UsedTokens{client, "one", 10}, UsedTokens{client, "other", 10}
	add := func(tokens UsedTokens, id string, want bool) {
		t.Helper()
		if added, err := tokens.Add(t.Context(), "alice", id, time.Minute); err != nil || added != want {
			t.Errorf("%s added: %v, %v; want %v", id, added, err, want)
		}
	}
	add(one, "a", true)
	add(one, "a", false)
	add(one, "b", true)
	add(other, "a", true)
	if err := server.Set("one:jti:old", "1"); err != nil { // as nodes of earlier releases record it
		t.Fatal(err)
	}
	add(one, "old", false)
	server.FastForward(time.Minute)
	add(one, "a", true)
	server.Close()
	if added, err := one.Add(t.Context(), "alice", "c", time.Minute); added || !errors.Is(err, ErrUnavailable) {
		t.Errorf("without Redis: got %v, %v; want false and ErrUnavailable", added, err)
	}
}

func TestTokensOfOneAccountAreBounded(t *testing.T) {
	t.Parallel()
	const limit = 200
	port := startServer(t)
	admin, tokens := connect(t, port), UsedTokens{newClient(t, "redis://127.0.0.1:"+port), "l", limit}
	now := time.Unix(1_800_000_000, 0)
	for i := range 2 * limit {
		ttl := 2*time.Minute + time.Duration(i)*17*time.Second
		added, err := tokens.add(t.Context(), "mallory", fmt.Sprint(i), ttl, now)
		if added != (i < limit) || (conversation.CodeOf(err) == conversation.Overloaded) == added {
			t.Fatalf("token %d: %v, %v", i, added, err)
		}
	}
	const counts = "l:jti:account:mallory"
	keys, size, ttl := admin.DBSize(t.Context()).Val(), admin.StrLen(t.Context(), counts).Val(), admin.TTL(t.Context(), counts).Val()
	if keys != limit+1 || size > 600 || ttl < 58*time.Minute || ttl > 75*time.Minute {
		t.Errorf("%d keys, and counts of %d bytes for %v; want %d keys, and at most 600 bytes for about an hour", keys, size, ttl, limit+1)
	}
	expect := func(account, id string, at time.Time, want bool) {
		t.Helper()
		if added, err := tokens.add(t.Context(), account, id, time.Minute, at); added != want || err != nil {
			t.Errorf("token %s of %s: %v, %v; want %v", id, account, added, err, want)
		}
	}
	expect("mallory", "0", now, false) // the limit drops no token
	expect("alice", "a", now, true)
	expect("mallory", "later", now.Add(150*time.Second), true)
}

func TestTokensPerAccount(t *testing.T) {
	t.Parallel()
	for rate, want := range map[float64]int{0: 250_000, 0.5: 10_000, 50: 12_000, 1e30: 250_000} {
		if got := TokensPerAccount(rate, 2*time.Minute); got != want {
			t.Errorf("%v requests per second: %d tokens, want %d", rate, got, want)
		}
	}
}
