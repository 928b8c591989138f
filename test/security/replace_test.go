package security

import (
	"fmt"
	"sync"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/harness"
	"catbird/test/servers"
)

// Concurrent replacements must neither form a cycle, which would leave every conversation in it
// read-only, nor share a successor.
func TestConcurrentReplacements(t *testing.T) {
	harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
		raceReplacements(t, harness.Start(t, node))
	})
	t.Run("cluster", func(t *testing.T) {
		raceReplacements(t, harness.StartCluster(t, servers.Redis(t), harness.Postgres(servers.Postgres(t)), "a", "b")...)
	})
}

// link replaces one conversation with another. Both are indexes.
type link struct{ old, successor int }

func raceReplacements(t *testing.T, nodes ...*harness.Node) {
	tries := 20
	if testing.Short() {
		tries = 5
	}
	var callers []*catbird.Caller
	for _, n := range nodes {
		callers = append(callers, harness.Client(t, nil, n.URL).As(alice))
	}
	for name, links := range map[string][]link{
		"cycle of 2": {{0, 1}, {1, 0}}, "cycle of 3": {{0, 1}, {1, 2}, {2, 0}}, "shared successor": {{0, 2}, {1, 2}},
	} {
		faults := 0
		for try := range tries {
			if stored := race(t, callers, fmt.Sprintf("%x%02x", name, try), links); stored == 0 || stored == len(links) {
				faults++
			}
		}
		if faults > 0 {
			t.Errorf("%s: in %d of %d tries, all replacements succeeded, or none", name, faults, tries)
		}
	}
}

// race requests all links at once, between new conversations, and returns how many were stored.
func race(t *testing.T, callers []*catbird.Caller, prefix string, links []link) (stored int) {
	id := func(i int) string { return fmt.Sprintf("%s%02x", prefix, i) }
	for i := range 3 {
		if _, err := callers[0].CreateConvo(t.Context(), catbird.CreateConvo{GroupID: id(i), CipherSuite: suite}); err != nil {
			t.Fatal(err)
		}
	}
	replace := func(i, node int) error {
		return callers[node%len(callers)].ReplaceConvo(t.Context(), id(links[i].old), id(links[i].successor))
	}
	errs := make([]error, len(links))
	var wg sync.WaitGroup
	for i := range links {
		wg.Go(func() { errs[i] = replace(i, i) })
	}
	wg.Wait()
	for i, err := range errs {
		if again := replace(i, i+1); catbird.NameOf(again) != catbird.NameOf(err) {
			t.Errorf("got %v, but %v for the same idempotency key", err, again)
		}
		_, sendErr := callers[0].SendMessage(t.Context(), catbird.SendMessage{ConvoID: id(links[i].old), Ciphertext: []byte("x")})
		switch {
		case err == nil && catbird.NameOf(sendErr) == conversation.ConvoReplaced:
			stored++
		case catbird.NameOf(err) != conversation.InvalidRequest || sendErr != nil:
			t.Errorf("replaceConvo returned %v, and then sendMessage %v", err, sendErr)
		}
	}
	return stored
}
