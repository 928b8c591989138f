package redis

import (
	"errors"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
)

func TestUsedTokens(t *testing.T) {
	t.Parallel()
	server := miniredis.RunT(t)
	client := newClient(t, "redis://"+server.Addr())
	one, other := UsedTokens{client, "one"}, UsedTokens{client, "other"}
	add := func(tokens UsedTokens, id string, want bool) {
		t.Helper()
		if added, err := tokens.Add(t.Context(), id, time.Minute); err != nil || added != want {
			t.Errorf("%s added: %v, %v; want %v", id, added, err, want)
		}
	}
	add(one, "a", true)
	add(one, "a", false)
	add(one, "b", true)
	add(other, "a", true)
	server.FastForward(time.Minute)
	add(one, "a", true)
	server.Close()
	if added, err := one.Add(t.Context(), "c", time.Minute); added || !errors.Is(err, ErrUnavailable) {
		t.Errorf("without Redis: got %v, %v; want false and ErrUnavailable", added, err)
	}
}
